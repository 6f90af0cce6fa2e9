//go:build integration

package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/volume"
)

// moment returns a time after the timestamps of all records so far, and before those of later ones.
func moment() string {
	tick := func() time.Time {
		next := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
		<-time.After(time.Until(next))
		return next
	}
	defer tick()
	return tick().UTC().Format(time.RFC3339Nano)
}

func untilWithAJob(s *site) {
	s.run("topic create invoices -p 1")
	bill := func(from, upTo int) {
		for n := from; n < upTo; n++ {
			s.produce("invoices", fmt.Sprint("order=", n))
		}
		s.commit("billing", "a", int64(upTo))
	}
	s.fill("a", 1, 100)
	bill(0, 30)
	first := s.backUp()
	bill(30, 40)
	until := moment()
	bill(40, 100)
	s.backUp()
	s.run("backup list SAFE --point "+first, `^a +1 +1 +100 `, `^billing +a +0 +30 +100$`)
	next := s.successor(lab.Options{})
	next.run("backup restore SAFE --all --until "+until, "their offsets from point "+first)
	must.NoError(s.t, unless(len(next.read("invoices")) == 40))
	next.wantCommitted("billing", "a", 30)
}

func untilAfterACompaction(s *site) {
	s.run("topic alter a" + compacted)
	s.produce("a", "k=private")
	first := s.backUp()
	s.produce("a", "k")
	until := moment()
	s.produce("a", "k=public")
	s.compactTo("a", "2:k=public")
	s.backUp()
	s.exits(1, "backup restore SAFE a --as b --until "+until, "deleted ones return", "--point "+first+" without --until")
	s.wantCopy("--point "+first, "0:k=private")
}

func stagingCopy(s *site) {
	n := s.Node(1)
	restart := func(change func() error) {
		must.NoError(s.t, n.Stop(step(s.t)), change(), s.Start(step(s.t)))
		s.kafka = s.client()
	}
	s.produce("a", "k=production")
	s.backUp()
	restart(func() error { return nil })
	s.backUp()

	original := n.DataDir() + ".original"
	restart(func() error {
		must.NoError(s.t, os.Rename(n.DataDir(), original))
		return exec.CommandContext(step(s.t), "cp", "-a", original, n.DataDir()).Run()
	})
	s.produce("a", "k=staging")
	s.exits(1, "backup create SAFE", "only one writer")
	restart(func() error {
		must.NoError(s.t, os.RemoveAll(n.DataDir()))
		return os.Rename(original, n.DataDir())
	})
	s.produce("a", "k=more")
	s.backUp()

	restart(func() error { return s.Readdress(n) })
	s.backUpMoved("now belongs to this cluster")
	s.backUp()
	s.wantCopy("", "0:k=production 1:k=more")
}

func briefDeleteRetention(s *site) {
	s.run("topic alter a" + compacted)
	s.produce("a", "alice=private", "bob=2")
	s.backUp()
	s.run("topic alter a -c delete.retention.ms=100")
	s.produce("a", "alice")
	s.compactTo("a", "1:bob=2")
	s.run("topic alter a --unset delete.retention.ms")
	s.backUp()
	s.backUp()
	s.wantCopy("", "1:bob=2")
}

func (s *site) size(topic string) (total int64) {
	cluster, _ := s.inProcess(func(string, kmsg.Request) kmsg.Response { return nil })
	defer cluster.Conn.Close()
	await(s.t, "the size of "+topic, func(ctx context.Context) error {
		layout, err := cluster.Reader().Layout(ctx, []string{topic})
		sizes := cluster.Reader().Sizes(ctx, layout.Topics[topic].Partitions)
		total = sizes[source.Key{Topic: topic}].Offset
		return unless(err == nil && total > 0, err, sizes)
	})
	return total
}

func rewrittenKeys(s *site) {
	const keys = 200
	s.run("topic alter a" + compacted)
	compact := func() {
		await(s.t, "the compaction", func(context.Context) error {
			s.produce("a", "fill=")
			return unless(len(strings.Fields(s.pairs("a"))) == keys)
		})
	}
	for range 6 {
		s.fill("a", 1, keys)
		compact()
		s.backUp()
	}
	live := s.size("a")
	s.run("backup restore SAFE a --as b -c cleanup.policy=delete")
	must.NoError(s.t, unless(s.size("b") <= live*22/10, s.size("b"), live))

	// A compaction that removes no tombstone costs no new copy.
	s.run("backup create SAFE --full")
	s.produce("a", "0=first", "0=second")
	compact()
	var result struct {
		Copied int64 `json:"copied_bytes"`
	}
	must.NoError(s.t, json.Unmarshal([]byte(s.run("backup create SAFE -o json")), &result))
	must.NoError(s.t, unless(result.Copied < live/10, result.Copied, live))
}

// With the quota, 4 MB would take over an hour.
func limitsOfTheOriginal(s *site) {
	s.fill("a", 1, 4000)
	s.run("quota set --default-client-id producer_byte_rate=1000")
	s.backUp()
	s.run("backup restore SAFE a --as b")
	next := s.successor(lab.Options{})
	undo := regexp.MustCompile(`run later: quorate (.*)`).FindStringSubmatch(next.run("backup restore SAFE --all -c retention.ms=-1", "added quota"))
	next.run("quota list", "1000")
	next.run(undo[1])
	must.NoError(s.t, unless(!strings.Contains(next.run("topic describe a"), "retention.ms")))
}

func restoredBefore(s *site) {
	s.produce("a", "k=0")
	for range 3 {
		s.backUp()
		s.run("topic delete a")
		out := s.run("backup restore SAFE --all")
		must.NoError(s.t, unless(!strings.Contains(out, "warning"), out))
	}
}

//test:long
func TestAnotherNameAdmitsNobody(t *testing.T) {
	t.Parallel()
	s := newSite(t, secure(t, "solo", 1, false))
	s.run("topic create salaries -p 1")
	s.produce("salaries", "boss=1")
	asClerk, asPayroll := s.addUser("clerk"), s.addUser("payroll")
	s.run("acl add --user * --operation read --topic *")
	s.run("acl add --user clerk --deny --operation read --topic salaries")
	s.backUp()
	s.run("backup restore SAFE salaries --as salaries-old --dry-run", `would add ACL deny read on topic "salaries-old" for User:clerk`)
	must.NoError(t, unless(!strings.Contains(s.run("acl list"), "salaries-old")))
	s.run("backup restore SAFE salaries --as salaries-old")
	s.exits(1, "consume salaries-old -o start -e"+asClerk, "(?i)authoriz")
	s.run("consume salaries-old -o start -e"+asPayroll, "1")

	s.run("acl add --user * --operation write --topic public")
	s.run("backup restore SAFE salaries --as public --dry-run", "new access: every user gains write on topic public")
	s.successor(lab.Options{}).run("backup restore SAFE salaries --dry-run", "does not enforce ACLs")
}

// Three brokers have about 130 MiB of room each.
//
//test:long
//test:heavy
func TestRestoreOntoSmallDisks(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Backend: "etcd-raft", Nodes: 3})
	s.run("broker config set min.insync.replicas=2")
	s.run("topic create tiny -p 1 -r 3")
	s.run("topic create large -p 1 -r 1")
	s.run("topic create wide -p 3 -r 1")
	s.run("topic create narrow -p 1 -r 1")
	for _, p := range []struct {
		topic             string
		number, mebibytes int32
	}{{"large", 0, 160}, {"narrow", 0, 90}, {"wide", 0, 90}, {"wide", 1, 90}} {
		client, value := s.client(kgo.ProducerBatchCompression(kgo.NoCompression())), make([]byte, 256<<10)
		for range 4 * p.mebibytes {
			must.NoError(t, client.ProduceSync(step(t), &kgo.Record{Topic: p.topic, Partition: p.number, Value: value}).FirstErr())
		}
	}
	s.backUp()
	s.successor(lab.Options{}).run("backup restore SAFE --all --dry-run", "topic tiny: min.insync.replicas is 1 instead of 2", "alter tiny --unset min.insync.replicas")

	disks := t.TempDir()
	for id := 1; id <= 3; id++ {
		volume.Mount(t, filepath.Join(disks, fmt.Sprint(id)), 200)
	}
	next := s.successor(lab.Options{Backend: "etcd-raft", Nodes: 3, Kafka: map[string]any{"wal.segment.bytes": 256 << 20}, Amend: func(n *lab.Node, file map[string]any) {
		file["node"].(map[string]any)["data_dir"] = filepath.Join(disks, fmt.Sprint(n.ID))
	}})
	next.run("topic create serving -p 1 -r 3 -c min.insync.replicas=3")
	stop := next.keepProducing("serving")
	next.exits(1, "backup restore SAFE large --dry-run", "large-0 needs up to 16\\d")
	next.run("backup restore SAFE narrow wide --dry-run")
	next.run("backup restore SAFE narrow wide")
	stop()
	next.produce("serving", "k=v")
	must.NoError(t, unless(len(next.read("narrow")) == 360))
}
