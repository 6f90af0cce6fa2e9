//go:build integration

package backup

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/ops/backup/create"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/ops/backup/restore"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

const compacted = " -c cleanup.policy=compact -c segment.ms=100 -c min.cleanable.dirty.ratio=0.001"

// compactTo rolls segments until compaction has left only these records.
func (s *site) compactTo(topic, want string) {
	s.t.Helper()
	await(s.t, "the compaction of "+topic, func(context.Context) error {
		s.produce(topic, "fill=")
		got := s.pairs(topic)
		return unless(got == want, got)
	})
}

// wantCopy restores topic "a" under a new name.
func (s *site) wantCopy(flags, want string) {
	s.t.Helper()
	name := "copy-" + rand.Text()
	s.run("backup restore SAFE a --as " + name + " " + flags)
	s.wantPairs(name, want)
	s.run("topic delete " + name)
}

// TestTraps has the known ways in which backups lose records. Each gets a node with the topic "a".
//
//test:long
func TestTraps(t *testing.T) {
	t.Parallel()
	for name, trap := range map[string]func(*site){
		"compaction after the cut":     compactionAfterTheCut,
		"trim after the cut":           trimAfterTheCut,
		"missed tombstone":             missedTombstone,
		"erased keys age out":          erasedKeysAgeOut,
		"retention at promotion":       retentionAtPromotion,
		"retention overtakes":          retentionOvertakes,
		"compacted batch tail":         compactedBatchTail,
		"groups without their offsets": groupsWithoutOffsets,
		"history goes back":            historyGoesBack,
		"empty replacement cluster":    emptyReplacement,
		"prune races with create":      pruneRacesWithCreate,
		"open transaction":             openTransaction,
		"damaged chain":                damagedChain,
		"expiry after a failed run":    expiryAfterAFailedRun,
		"abandoned restore":            abandonedRestore,
		"full disk":                    fullDisk,
		"repeated after expiry":        repeatedAfterExpiry,
		"until before a deletion":      untilBeforeADeletion,
		"until":                        untilATime,
		"until with a job":             untilWithAJob,
		"until after a compaction":     untilAfterACompaction,
		"staging copy":                 stagingCopy,
		"brief delete retention":       briefDeleteRetention,
		"rewritten keys":               rewrittenKeys,
		"limits of the original":       limitsOfTheOriginal,
		"restored before":              restoredBefore,
		"archiving bucket":             archivingBucket,
		"bucket without deletions":     bucketWithoutDeletions,
		"full location":                fullLocation,
		"copy with rsync":              copyWithRsync,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, lab.Options{})
			s.run("topic create a -p 1")
			trap(s)
		})
	}
}

func compactionAfterTheCut(s *site) {
	s.run("topic alter a" + compacted)
	s.backUpAroundCut(func() { s.produce("a", "k=old", "other=1") }, func() {
		s.produce("a", "k=new")
		s.compactTo("a", "1:other=1 2:k=new")
	})
	s.wantCopy("", "1:other=1 2:k=new")
}

func trimAfterTheCut(s *site) {
	s.run("topic create results -p 1")
	s.backUpAroundCut(func() { s.produce("a", "k=1", "k=2") }, func() {
		s.produce("results", "k=1")
		s.run("topic trim a --partition 0 --before-offset 1")
	})
	s.run("topic delete a results")
	s.run("backup restore SAFE a results")
	s.wantPairs("a", "1:k=2")
	s.wantPairs("results", "0:k=1")
}

func missedTombstone(s *site) {
	s.run("topic alter a -c delete.retention.ms=300" + compacted)
	s.produce("a", "gone=1", "stays=2")
	s.backUp()
	s.produce("a", "gone")
	s.compactTo("a", "1:stays=2")
	s.backUp()
	s.wantCopy("", "1:stays=2")
}

func erasedKeysAgeOut(s *site) {
	s.run("topic alter a" + compacted)
	s.produce("a", "k=secret")
	s.backUp()
	s.produce("a", "k")
	s.compactTo("a", "1:k=")
	s.backUp()
	s.wantCopy("-c cleanup.policy=delete", "0:k=secret 1:k=")

	_, at := s.inProcess(nil)
	must.NoError(s.t, at.Locked(step(s.t), nil, func(ctx context.Context, lock *repository.Lock) error {
		entries, err := at.Entries(ctx)
		must.NoError(s.t, err)
		p, err := at.Load(ctx, entries[len(entries)-1])
		must.NoError(s.t, err)
		p.Topic("a").Partitions[0].History.Begun = time.Now().AddDate(0, 0, -8)
		return at.Save(ctx, lock, p)
	}))
	s.backUp()
	s.run("backup prune SAFE --keep 0s")
	for _, name := range s.objects("chunks/*/*/*") {
		content, err := os.ReadFile(name)
		must.NoError(s.t, err, unless(!bytes.Contains(content, []byte("secret")), name))
	}
}

func retentionAtPromotion(s *site) {
	s.run("broker config set log.retention.ms=-1")
	s.produceBatch(&kgo.Record{Topic: "a", Key: []byte("old"), Timestamp: time.Now().AddDate(0, -1, 0)})
	s.backUp()
	next := s.successor(lab.Options{})
	next.exits(1, "backup restore SAFE a -c retention.ms=1000", "nothing was changed", "-c retention.ms=-1, or pass --accept-expiry")
	next.exits(1, "backup restore SAFE a -c retention.bytes=10", "-c retention.bytes=-1")
	next.run("backup restore SAFE a --as expiring -c retention.ms=1000 --accept-expiry")
	next.run("backup restore SAFE a") // the default of seven days here must not apply
	await(s.t, "retention", func(context.Context) error { return unless(next.pairs("expiring") == "") })
	next.wantPairs("a", "0:old=")
	next.run("backup restore SAFE --all", "log.retention.ms=-1|added setting log.retention.ms")

	// Nor may a restored default reach the topics that are there.
	s.run("topic delete a")
	s.run("broker config set log.retention.ms=1000")
	s.backUp()
	s.run("broker config unset log.retention.ms")
	s.run("topic create other")
	s.run("backup restore SAFE --all", "is left out: it would change retention.ms of the existing topic other", "topic a: an earlier point has it")
}

func retentionOvertakes(s *site) {
	s.produce("a", "k=0")
	first := s.backUp()
	s.produceBatch(&kgo.Record{Topic: "a"}, &kgo.Record{Topic: "a"}, &kgo.Record{Topic: "a", Key: []byte("last")})
	s.commit("slow", "a", 1)
	s.run("topic trim a --partition 0 --before-offset 3") // inside the batch
	s.backUp("gap in a-0: offsets 1 to 2")
	s.run("backup list SAFE -o json", `"last_offset": 2`)
	s.exits(1, "backup list SAFE --max-age 1h", "has gaps", "offsets 1 to 2")
	s.run("backup verify SAFE")
	s.wantCopy("--point "+first, "0:k=0")
	s.run("topic delete a")
	s.run("backup restore SAFE a")
	s.wantPairs("a", "3:last=")
	s.wantCommitted("slow", "a", 3)
	s.run("topic describe a -o json", `"start\w*": 3`)
}

func compactedBatchTail(s *site) {
	s.run("topic alter a" + compacted)
	s.produceBatch(&kgo.Record{Topic: "a", Key: []byte("head"), Value: []byte("1")}, &kgo.Record{Topic: "a", Key: []byte("tail"), Value: []byte("1")})
	s.backUp()
	s.produce("a", "tail=2")
	s.compactTo("a", "0:head=1 2:tail=2")
	if out := s.run("backup create SAFE"); strings.Contains(out, "warning") { // the last copied record is gone
		s.t.Error(out)
	}
	s.run("backup create SAFE --full")
	s.wantCopy("", "0:head=1 2:tail=2")

	// Now no record at all precedes the end.
	s.run("topic alter a -c delete.retention.ms=100 -c max.compaction.lag.ms=100")
	s.produce("a", "head", "tail", "fill")
	client := s.client(kgo.TransactionalID("aborter"))
	await(s.t, "the removal of all tombstones", func(ctx context.Context) error { // only new batches start the cleaner
		must.NoError(s.t, client.BeginTransaction(), client.ProduceSync(ctx, &kgo.Record{Topic: "a", Key: []byte("k")}).FirstErr(), client.EndTransaction(ctx, kgo.TryAbort))
		return unless(len(s.read("a")) == 0, s.pairs("a"))
	})
	s.backUp()
	s.backUp()
	s.wantCopy("", "")
}

func groupsWithoutOffsets(s *site) {
	s.run("topic create other")
	s.produce("a", "k=0", "k=1")
	s.produce("other", "k=0", "k=1")
	s.commit("g", "a", 1)
	s.backUp()
	s.run("topic delete a")
	join := func() *kgo.Client {
		member := s.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("other"), kgo.DisableAutoCommit())
		must.NoError(s.t, member.PollFetches(step(s.t)).Err())
		return member
	}
	member := join()
	s.exits(1, "backup restore SAFE a", "nothing was changed: these groups have members.*: g;")
	s.run("backup restore SAFE a --skip-groups g --dry-run", "offsets of 0 groups")
	member.Close()

	var once sync.Once
	cluster, at := s.inProcess(func(call string, _ kmsg.Request) kmsg.Response {
		if call == string(backups.Commit) {
			once.Do(func() { member = join() })
		}
		return nil
	})
	_, err := restore.Run(step(s.t), cluster, at, restore.Options{Topics: []string{"a"}})
	must.NoError(s.t, unless(strings.Contains(fmt.Sprint(err), "their offsets were not restored: g"), err))
	s.exits(1, "produce a more", "POLICY_VIOLATION")
	member.Close()
	s.run("topic delete a")
	s.run("backup restore SAFE a")
	s.wantCommitted("g", "a", 1)
}

// historyGoesBack puts an old disk back, so that the same offsets and epochs get other records.
func historyGoesBack(s *site) {
	n, old := s.Node(1), filepath.Join(s.t.TempDir(), "data")
	restart := func(from, to string) {
		must.NoError(s.t, n.Stop(step(s.t)), os.RemoveAll(to), exec.CommandContext(step(s.t), "cp", "-a", from, to).Run(), s.Start(step(s.t)))
		s.kafka = s.client(kgo.DisableIdempotentWrite())
	}
	s.produce("a", "k=0")
	restart(n.DataDir(), old)
	s.produce("a", "k=first")
	first := s.backUp()
	restart(old, n.DataDir())
	s.produce("a", "k=second", "k=more")
	s.backUpMoved("history has changed")
	s.wantCopy("", "0:k=0 1:k=second 2:k=more")
	restart(old, n.DataDir())
	s.backUpMoved("history has changed: it ends at offset 1")
	s.exits(1, "backup restore SAFE a --as b", "3 offsets instead of 1")
	s.wantCopy("--point newest", "0:k=0")

	s.run("topic delete a")
	s.run("topic create a -p 1")
	s.kafka = s.client()
	s.produce("a", "k=new")
	last := s.backUp()
	s.exits(1, "backup restore SAFE a --as b", "nothing was changed", "an earlier point has a deleted topic of that name", "otherwise pass --point "+last)
	s.exits(1, "backup restore SAFE --all", "leave the topic out with --exclude")
	s.run("backup restore SAFE --all --exclude a")
	s.wantCopy("--point "+last, "0:k=new")
	s.wantCopy("--point "+first, "0:k=0 1:k=first")
}

func emptyReplacement(s *site) {
	s.produce("a", "k=0")
	s.backUp()
	next := s.successor(lab.Options{})
	next.exits(1, "backup create SAFE", "backup of another cluster")
	must.NoError(s.t, os.Remove(filepath.Join(s.safe, "owner")))
	next.exits(1, "backup create SAFE --full", "backup of another cluster")
	next.wantCopy("", "0:k=0")
	s.backUp()
	s.run("backup verify SAFE")
}

func pruneRacesWithCreate(s *site) {
	s.backUp()
	s.produce("a", "k=0")
	prune := s.command("backup prune SAFE --keep 0s")
	s.backUpAroundCut(func() { // no point names the new chunk yet
		stderr, err := prune.StderrPipe()
		must.NoError(s.t, err, prune.Start())
		line, err := bufio.NewReader(stderr).ReadString('\n')
		must.NoError(s.t, err, unless(strings.Contains(line, "another create or prune holds"), line))
	}, func() {})
	must.NoError(s.t, prune.Wait())
	s.run("backup verify SAFE")

	// A chunk that goes in spite of the lock is found before the point is written.
	s.produce("a", "k=1")
	result := s.backUpAroundCut(func() {}, func() { os.Remove(s.objects("chunks/*/*/*")[0]) })
	must.NoError(s.t, unless(len(result.Faults) == 1, result))
	s.wantCopy("", "0:k=0 1:k=1")
}

func openTransaction(s *site) {
	client := s.client(kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute))
	must.NoError(s.t, client.BeginTransaction(), client.ProduceSync(step(s.t), &kgo.Record{Topic: "a", Key: []byte("open")}).FirstErr())
	s.produce("a", "later=1")
	s.exits(1, "backup create SAFE --timeout 3s", "a transaction is open at offset 0 of a-0")
	s.backUpAroundCut(func() {}, func() { must.NoError(s.t, client.EndTransaction(step(s.t), kgo.TryCommit)) })
	s.wantCopy("", "1:later=1")
	s.backUp()
	s.wantCopy("", "0:open= 1:later=1")

	// A backup that is stuck in its hold lets a commit pass, and must then cut again.
	must.NoError(s.t, client.BeginTransaction(), client.ProduceSync(step(s.t), &kgo.Record{Topic: "a", Key: []byte("passes")}).FirstErr())
	var once sync.Once
	s.backUpWith(func(call string, _ kmsg.Request) kmsg.Response {
		if call == string(backups.Release) {
			once.Do(func() { must.NoError(s.t, client.EndTransaction(step(s.t), kgo.TryCommit)) })
		}
		return nil
	})
	s.wantCopy("", "0:open= 1:later=1 3:passes=")
}

func damagedChain(s *site) {
	s.produce("a", "k=0")
	first := s.backUp()
	s.produce("a", "k=value")
	s.backUp()
	name := s.objects("chunks/*/*/*")[1]
	content, err := os.ReadFile(name)
	must.NoError(s.t, err, os.WriteFile(name, bytes.Replace(content, []byte("value"), []byte("other"), 1), 0o600))
	s.exits(1, "backup verify SAFE", filepath.Base(name)+" is damaged", first+` +\S+ +complete`, "create --full")
	s.exits(1, "backup restore SAFE a --as b", filepath.Base(name)+" is damaged", "delete those topics")
	s.exits(1, "backup restore SAFE a --as b --point "+first, "belongs to another restore")
	s.run("topic delete b")
	s.wantCopy("--point "+first, "0:k=0")
	s.run("backup create SAFE --full")
	s.run("backup prune SAFE --keep 0s")
	s.run("backup verify SAFE")
	s.wantCopy("", "0:k=0 1:k=value")
}

func untilATime(s *site) {
	then := time.Now().Add(-time.Hour).Truncate(time.Second)
	at := func(key string, seconds int) *kgo.Record {
		return &kgo.Record{Topic: "a", Key: []byte(key), Timestamp: then.Add(time.Duration(seconds) * time.Second)}
	}
	s.produceBatch(at("before", -1), at("at", 0), at("after", 1), at("late", -2))
	s.commit("g", "a", 4)
	first := s.backUp()
	s.backUp()
	s.wantCopy("--until -2h", "")
	s.run("topic delete a")
	s.run("backup restore SAFE a --until "+then.UTC().Format(time.RFC3339), "from point "+first, "the groups start at the beginning")
	s.produce("a", "next=1")
	s.wantPairs("a", "0:before= 1:at= 2:next=1")
	must.NoError(s.t, unless(s.committed("g")["a"][0].At == 0, s.committed("g")))
}

func untilBeforeADeletion(s *site) {
	s.produce("a", "k=old")
	first := s.backUp()
	s.run("topic delete a")
	until := " --until " + time.Now().UTC().Format(time.RFC3339Nano)
	s.backUp()
	s.run("topic create a -p 1")
	s.kafka = s.client()
	s.produce("a", "k=new")
	s.backUp()
	s.exits(1, "backup restore SAFE a --as old"+until, "pass --point "+first)
	s.wantCopy("--point "+first+until, "0:k=old")
}

func repeatedAfterExpiry(s *site) {
	s.produce("a", "k=0")
	s.backUp()
	s.run("topic delete a")
	s.run("backup restore SAFE --all -c retention.ms=1 --accept-expiry")
	await(s.t, "retention", func(context.Context) error { return unless(s.pairs("a") == "") })
	s.exits(1, "backup restore SAFE --all -c retention.ms=-1", "keeps retention.ms=1", "restore it separately with --as")
	s.wantCopy("", "0:k=0")
}

func fullDisk(s *site) {
	const fill, free = "broker config set disk.min.free.bytes=1000000000000000", "broker config unset disk.min.free.bytes"
	s.produce("a", "k=0")
	s.run(fill)
	s.backUp()
	s.exits(1, "backup restore SAFE a --as b", "nothing was changed.*make room")
	s.run(free)

	var once sync.Once
	cluster, at := s.inProcess(func(_ string, req kmsg.Request) kmsg.Response {
		if req.Key() == int16(kmsg.Produce) {
			once.Do(func() { s.run(fill) })
		}
		return nil
	})
	cluster.LongPatience = time.Second
	_, err := restore.Run(step(s.t), cluster, at, restore.Options{Topics: []string{"a"}, As: "b"})
	must.NoError(s.t, unless(strings.Contains(fmt.Sprint(err), "the disk of broker 1 is full"), err))
	s.run(free)
	s.run("backup restore SAFE a --as b", "continuing the restore")
	s.wantPairs("b", "0:k=0")
}

// refusing makes a call fail permanently.
func refusing(refused string) func(string, kmsg.Request) kmsg.Response {
	return func(call string, req kmsg.Request) kmsg.Response {
		if call == refused {
			return adminrpc.Response(kerr.PolicyViolation.Code, []byte("refused by the test"))
		}
		return nil
	}
}

func expiryAfterAFailedRun(s *site) {
	_, _, err := s.client(kgo.TransactionalID("so that there is a hold")).ProducerID(step(s.t))
	must.NoError(s.t, err)
	fail := func() {
		cluster, at := s.inProcess(refusing(string(backups.Hold)))
		_, err := create.Run(step(s.t), cluster, at, create.Options{})
		must.NoError(s.t, unless(err != nil && len(s.objects("points/*.partial")) == 1, err))
	}
	s.produce("a", "k=0")
	s.backUp()
	s.produce("a", "k=1", "k=2")
	fail()
	s.run("topic trim a --before-offset end")
	s.backUp()
	s.run("backup prune SAFE --keep 0s")
	s.wantCopy("", "1:k=1 2:k=2")

	s.produce("a", "k=3")
	fail()
	s.produce("a", "k=4")
	s.run("topic trim a --before-offset end")
	s.backUp("gap in a-0: offsets 3 to 4")
}

// abandonedRestore must not make a later, different restore take its old point.
func abandonedRestore(s *site) {
	s.produce("a", "k=0")
	s.backUp()
	cluster, at := s.inProcess(refusing(string(backups.Settle)))
	_, err := restore.Run(step(s.t), cluster, at, restore.Options{Topics: []string{"a"}, As: "probe"})
	must.NoError(s.t, unless(err != nil))
	s.produce("a", "k=1")
	s.backUp()
	s.run("topic delete a")
	s.run("backup restore SAFE --all")
	s.wantPairs("a", "0:k=0 1:k=1")

	// A restore's batches reach no other topic, and bring no producer.
	layout, err := cluster.Reader().Layout(step(s.t), nil)
	must.NoError(s.t, err)
	for topic, batch := range map[string]record.Batch{"a": record.NewPlaceholder(2, 0, 0), "probe": record.NewMarker(record.Marker{}, 1, 0, 0)} {
		req := &kmsg.ProduceRequest{TransactionID: new(backups.RestoreID), TimeoutMillis: 10_000}
		req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: layout.Topics[topic].ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
		resp, err := req.RequestWith(step(s.t), cluster.Broker(1))
		must.NoError(s.t, err)
		must.NoError(s.t, unless(resp.Topics[0].Partitions[0].ErrorCode != 0, topic))
	}
	s.run("backup restore SAFE a --as probe", "continuing the restore")
	s.wantPairs("probe", "0:k=0")
}
