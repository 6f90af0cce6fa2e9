//go:build integration

package compat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// TestAQueueKeepsItsDeadLetters moves a share group from Apache Kafka to Quorate with a mirror, and from there through a
// backup into further clusters. In each, a rejected record gets its letter.
//
//test:long
func TestAQueueKeepsItsDeadLetters(t *testing.T) {
	need(t, "java", installJava)
	q := &queueMove{t: t, ctx: within(t, 5*time.Minute), backup: filepath.Join(t.TempDir(), "backup")}
	kafka := q.runOnKafka()
	q.mirrorFrom(kafka)
	q.restore("jobs dlq.jobs")
	q.restore("--all")
	q.restoreBesideAnothersTopic()
}

// queueMove is the state of TestAQueueKeepsItsDeadLetters.
type queueMove struct {
	t      *testing.T
	ctx    context.Context
	backup string
}

const (
	workersSettings = "errors.deadletterqueue.copy.record.enable=true, errors.deadletterqueue.topic.name=dlq.jobs, " +
		"share.auto.offset.reset=earliest, share.isolation.level=read_committed"
	billingSettings = "consumer.session.timeout.ms=50000"
	// largeJob is too large for the dead-letter topic.
	largeJob = 2 << 20
)

// queueSite is one cluster of a queueMove.
type queueSite struct {
	*queueMove
	bootstrap []string
}

func (q *queueMove) startQuorate(edit func(file map[string]any)) queueSite {
	c, err := lab.New(lab.Options{Binary: binary, Dir: q.t.TempDir(), Backend: backends[0], Nodes: 1, Kafka: q.brokerSettings()})
	must.NoError(q.t, err)
	q.t.Cleanup(func() {
		if q.t.Failed() {
			q.t.Log(c.Logs(20))
		}
		must.NoError(q.t, c.Close())
	})
	if edit != nil {
		must.NoError(q.t, c.Node(1).Edit(edit))
	}
	must.NoError(q.t, c.Start(q.ctx))
	return queueSite{q, c.Bootstrap()}
}

func (q *queueMove) brokerSettings() map[string]any {
	all := maps.Clone(shareSettings)
	all["group.initial.rebalance.delay.ms"] = 0
	return all
}

// try runs a command of quorate, and returns all that it printed.
func (s queueSite) try(command string) (string, error) {
	out, err := combined(s.ctx, binary, append(strings.Fields(command), "-b", s.bootstrap[0])...)
	return strings.Join(out, "\n"), err
}

// run runs a command, which must succeed and print each text, except those that begin with "!".
func (s queueSite) run(command string, texts ...string) {
	s.t.Helper()
	out, err := s.try(command)
	must.NoError(s.t, err)
	s.t.Logf("$ quorate %s\n%s", command, out)
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); strings.Contains(out, text) == absent {
			s.t.Errorf("%s: whether it prints %q must be %t", command, text, !absent)
		}
	}
}

func (s queueSite) await(command, text string) {
	s.t.Helper()
	must.NoError(s.t, lab.Await(s.ctx, text, func(context.Context) (bool, string) {
		out, err := s.try(command)
		return strings.Contains(out, text), fmt.Sprint(out, err)
	}))
}

func (s queueSite) alterGroup(group, list string) {
	s.run("group alter " + group + " --config " + strings.ReplaceAll(list, ", ", " --config "))
}

func (s queueSite) commit(group, topic string) {
	var first kadm.Offsets
	first.AddOffset(topic, 0, 0, -1)
	must.NoError(s.t, kadm.NewClient(patientClient(s.t, s.bootstrap)).CommitAllOffsets(s.ctx, group, first))
}

// reject writes an aborted job, a large one and a small one. The group must get only the last two, and rejects them. It
// returns the offset of the last.
func (s queueSite) reject(job string) int64 {
	s.t.Helper()
	producer := patientClient(s.t, s.bootstrap, kgo.DefaultProduceTopic("jobs"), kgo.TransactionalID("jobs"),
		kgo.ProducerBatchMaxBytes(2*largeJob), kgo.ProducerBatchCompression(kgo.NoCompression()))
	transact := func(outcome kgo.TransactionEndTry, records ...*kgo.Record) {
		must.NoError(s.t, producer.BeginTransaction())
		must.NoError(s.t, producer.ProduceSync(s.ctx, records...).FirstErr())
		must.NoError(s.t, producer.EndTransaction(s.ctx, outcome))
	}
	transact(kgo.TryAbort, kgo.StringRecord("aborted"))
	jobs := []*kgo.Record{kgo.SliceRecord(bytes.Repeat([]byte("x"), largeJob)), kgo.StringRecord(job)}
	transact(kgo.TryCommit, jobs...)

	member := patientClient(s.t, s.bootstrap, kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
	defer member.Close()
	for due := len(jobs); due > 0; {
		held := member.PollFetches(s.ctx).Records()
		must.NoError(s.t, s.ctx.Err())
		for _, r := range held {
			switch {
			case string(r.Value) == "aborted":
				s.t.Fatalf("the group got the aborted record at offset %d", r.Offset)
			case r.Offset < jobs[0].Offset: // Kafka reports a start offset that is out of date, so the mirror repeats records
				member.MarkAcks(kgo.AckAccept, r)
			default:
				member.MarkAcks(kgo.AckReject, r)
				due--
			}
		}
		must.NoError(s.t, member.FlushAcks(s.ctx))
	}
	return jobs[1].Offset
}

func (s queueSite) awaitFinished(offset int64) {
	s.t.Helper()
	client := patientClient(s.t, s.bootstrap)
	must.NoError(s.t, lab.Await(s.ctx, "the group to finish its jobs", func(ctx context.Context) (bool, string) {
		described, err := kadm.NewClient(client).DescribeShareGroupOffsets(ctx, "workers")
		start := described["workers"].Offsets["jobs"][0].StartOffset
		return start > offset, fmt.Sprint("it starts at ", start, err)
	}))
}

// wantLetters checks that the dead-letter topic has two letters for each call of reject, of which one has no value.
func (s queueSite) wantLetters(jobs ...string) {
	s.t.Helper()
	var got, want []string
	must.NoError(s.t, lab.Await(s.ctx, "the dead letters", func(ctx context.Context) (bool, string) {
		records, err := lab.ReadPartition(ctx, s.bootstrap, "dlq.jobs", 0)
		got = nil
		for _, r := range records {
			got = append(got, string(r.Value))
		}
		return err == nil && len(got) >= 2*len(jobs), fmt.Sprintf("%.20q, %v", got, err)
	}))
	for _, job := range jobs {
		want = append(want, "", job)
	}
	same(s.t, got, want)
}

func (q *queueMove) runOnKafka() queueSite {
	s := queueSite{q, []string{startKafka(q.t, q.brokerSettings())}}
	s.run("topic create jobs --config max.message.bytes=5000000")
	s.run("topic create dlq.jobs --config errors.deadletterqueue.group.enable=true")
	s.alterGroup("workers", workersSettings)
	s.alterGroup("billing", billingSettings)
	s.alterGroup("idle", "share.delivery.count.limit=3")
	s.reject("on Kafka")
	s.wantLetters("on Kafka")
	consumer := patientClient(q.t, s.bootstrap, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("jobs"), kgo.ServerSideBalancer())
	must.NoError(q.t, errors.Join(consumer.PollFetches(q.ctx).Err(), consumer.CommitUncommittedOffsets(q.ctx)))
	consumer.Close()
	s.alterGroup("namesake", billingSettings)
	s.commit("namesake", "jobs")
	return s
}

func (q *queueMove) mirrorFrom(kafka queueSite) {
	s := q.startQuorate(func(file map[string]any) {
		file["mirror"] = map[string]any{"sources": map[string]any{"old": map[string]any{"bootstrap": kafka.bootstrap[0], "refresh": "500ms"}}}
	})
	s.run("topic create local")
	s.commit("namesake", "local")
	s.run("mirror create old --topics * --dry-run", "group idle: share.delivery.count.limit=3: the group has no offsets", "!group workers", "!errors.deadletterqueue")
	s.run("mirror create old --topics *")
	s.await("mirror status", "ready to move, but its dead letters wait until you promote dlq.jobs")
	s.await("mirror status", billingSettings+" is not copied (the group already consumes here)")
	s.run("group describe namesake", "!50000")
	kafka.alterGroup("billing", "consumer.session.timeout.ms=55000")
	s.await("group describe billing", "55000")
	kafka.alterGroup("billing", billingSettings)
	s.await("group describe billing", "50000")
	s.run("mirror promote jobs", "its dead letters wait until you promote dlq.jobs")
	last := s.reject("after the mirror")
	s.await("cluster health", "topic dlq.jobs refuses them")
	s.run("mirror promote old --all")
	s.awaitFinished(last)
	s.wantLetters("on Kafka", "after the mirror")

	s.run("broker config set disk.max.bytes=10000000000 log.retention.ms=-1")
	s.run("backup create " + q.backup + " --exclude local")
}

func (q *queueMove) restore(what string) {
	s, command := q.startQuorate(nil), "backup restore "+q.backup+" "+what
	plan := []string{"would add settings of group workers: " + workersSettings, "would add settings of group billing: " + billingSettings, "!does not get"}
	if what == "--all" {
		plan = append(plan, "would add setting log.retention.ms=-1", "disk.max.bytes=10000000000 is left out", "!add setting disk.max.bytes")
	}
	s.run(command+" --dry-run", plan...)
	s.run(command, "added settings of group workers: "+workersSettings)
	s.run("group describe billing", "50000")
	s.reject("after the restore")
	s.wantLetters("on Kafka", "after the mirror", "after the restore")
}

func (q *queueMove) restoreBesideAnothersTopic() {
	s := q.startQuorate(nil)
	s.run("topic create dlq.jobs --config errors.deadletterqueue.group.enable=true")
	const warning = "group workers does not get errors.deadletterqueue.topic.name=dlq.jobs"
	s.run("backup restore "+q.backup+" jobs --dry-run", warning)
	s.run("backup restore "+q.backup+" jobs", warning)
	s.awaitFinished(s.reject("private"))
	s.wantLetters()
}
