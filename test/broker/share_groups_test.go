package broker_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// jobs is a topic with one partition, which the share group "workers" reads from its start.
type jobs struct {
	*testBroker
	t   *testing.T
	ctx context.Context
	id  [16]byte
}

func openJobs(t *testing.T, b *testBroker) *jobs {
	j := &jobs{testBroker: b, t: t, ctx: within(t, time.Minute)}
	adm := kadm.NewClient(b.client(t))
	awaitAnswer(t, b, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "workers"}, func(r *kmsg.FindCoordinatorResponse) int16 { return r.ErrorCode })
	if created, err := adm.CreateTopic(j.ctx, 1, 1, nil, "jobs"); err == nil {
		j.id = created.ID
		j.reset(0)
		return j
	}
	topics, err := adm.ListTopics(j.ctx, "jobs")
	must.NoError(t, err)
	j.id = topics["jobs"].ID
	return j
}

func (j *jobs) reset(offset int64) {
	awaitAnswer(j.t, j.testBroker, &kmsg.AlterShareGroupOffsetsRequest{GroupID: "workers", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "jobs", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}}},
	}}, func(r *kmsg.AlterShareGroupOffsetsResponse) int16 { return r.ErrorCode })
}

// add writes each record as a batch of its own.
func (j *jobs) add(count int) {
	producer := j.client(j.t, kgo.ProducerLinger(0))
	for i := range count {
		must.NoError(j.t, producer.ProduceSync(j.ctx, &kgo.Record{Topic: "jobs", Value: fmt.Append(nil, i)}).FirstErr())
	}
}

// offsets returns the group's start offsets and lags.
func (j *jobs) offsets() (found string) {
	resp := awaitAnswer(j.t, j.testBroker, &kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "workers"}}},
		func(r *kmsg.DescribeShareGroupOffsetsResponse) int16 { return r.Groups[0].ErrorCode })
	for _, t := range resp.Groups[0].Topics {
		found += fmt.Sprintf("start %d, lag %d", t.Partitions[0].StartOffset, t.Partitions[0].Lag)
	}
	return found
}

// worker is a member that speaks the protocol by hand, on a connection of its own.
type worker struct {
	*jobs
	name  string
	conn  net.Conn
	epoch int32
}

func (j *jobs) worker(name string) *worker {
	conn, err := net.Dial("tcp", j.addr)
	must.NoError(j.t, err)
	j.t.Cleanup(func() { conn.Close() })
	return &worker{jobs: j, name: name, conn: conn}
}

func (w *worker) ask(req kmsg.Request) kmsg.Response {
	w.t.Helper()
	w.epoch++
	return exchangeOn(w.t, w.conn, req)
}

func (w *worker) fetchRequest(records, waitMillis int32) *kmsg.ShareFetchRequest {
	return &kmsg.ShareFetchRequest{
		Version: 2, GroupID: new("workers"), MemberID: &w.name, ShareSessionEpoch: w.epoch, ShareAcquireMode: 1,
		MaxWaitMillis: waitMillis, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: records,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: w.id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}},
	}
}

// gets waits for records, and expects ranges such as "0-2#1", with the delivery count last.
func (w *worker) gets(records int32, want string) {
	w.t.Helper()
	var got []string
	awaitTrue(w.ctx, w.t, "records for "+w.name, func() bool {
		resp := w.ask(w.fetchRequest(records, 200)).(*kmsg.ShareFetchResponse)
		if resp.ErrorCode != 0 {
			w.t.Fatalf("fetch: %s", shown(resp))
		}
		for _, r := range resp.Topics[0].Partitions[0].AcquiredRecords {
			got = append(got, fmt.Sprintf("%d-%d#%d", r.FirstOffset, r.LastOffset, r.DeliveryCount))
		}
		return len(got) > 0
	})
	if strings.Join(got, " ") != want {
		w.t.Fatalf("%s has acquired %v, want %s", w.name, got, want)
	}
}

func (w *worker) acknowledges(first, last int64, typ kgo.AckStatus, want protocol.ErrorCode) {
	w.t.Helper()
	resp := w.ask(&kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: new("workers"), MemberID: &w.name, ShareSessionEpoch: w.epoch,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: w.id, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{
			AcknowledgementBatches: []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{int8(typ)}}},
		}}}},
	}).(*kmsg.ShareAcknowledgeResponse)
	code := resp.ErrorCode
	if code == 0 {
		code = resp.Topics[0].Partitions[0].ErrorCode
	}
	if protocol.ErrorCode(code) != want {
		w.t.Fatalf("%s acknowledges %d to %d: got %s, want %s", w.name, first, last, protocol.ErrorCode(code), want)
	}
}

func TestShareProgressSurvivesARestart(t *testing.T) {
	t.Parallel()
	fake := consensustest.NewFake()
	fake.Elect(1)
	cfg := testConfig(t, int32(fake.ID()))
	t.Run("before", func(t *testing.T) {
		j := openJobs(t, &testBroker{addr: runBroker(t, cfg, fake)})
		j.add(8)
		a, b := j.worker("a"), j.worker("b")
		a.gets(3, "0-2#1")
		b.gets(3, "3-5#1")
		a.acknowledges(3, 3, kgo.AckAccept, protocol.InvalidRecordState)
		a.acknowledges(0, 0, kgo.AckAccept, protocol.None)
		b.acknowledges(3, 4, kgo.AckAccept, protocol.None)
		b.acknowledges(5, 5, kgo.AckRelease, protocol.None)
		b.gets(1, "5-5#2")
	})
	fake.Depose()
	fake.Elect(2)
	t.Run("after", func(t *testing.T) {
		j := openJobs(t, &testBroker{addr: runBroker(t, cfg, fake)})
		j.worker("c").gets(100, "1-2#2 5-5#3 6-7#1")
		if got := j.offsets(); got != "start 1, lag 5" {
			t.Errorf("the group is at %s, want start 1, lag 5", got)
		}
	})
}

func TestShareSessions(t *testing.T) {
	t.Parallel()
	j := openJobs(t, startBroker(t, nil))
	j.add(3)
	old, other := j.worker("a"), j.worker("b")
	old.gets(2, "0-1#1")
	other.epoch = 1
	other.acknowledges(0, 0, kgo.AckAccept, protocol.ShareSessionNotFound)
	old.epoch += 5
	old.acknowledges(0, 0, kgo.AckAccept, protocol.InvalidShareSessionEpoch)

	// The end of a member's old connection does not touch its new session.
	renewed := j.worker("a")
	renewed.gets(1, "2-2#1")
	old.conn.Close()
	renewed.acknowledges(0, 0, kgo.AckAccept, protocol.None)

	renewed.conn.Close()
	other.epoch = 0
	other.gets(100, "1-2#2")
	other.epoch = -1
	other.acknowledges(1, 1, kgo.AckReject, protocol.None)
	j.worker("c").gets(100, "2-2#3")
}

func TestShareResetFencesALeaderThatStillHasTheOldState(t *testing.T) {
	t.Parallel()
	j := openJobs(t, startBroker(t, nil))
	j.add(4)
	lingering := j.worker("a")
	lingering.gets(4, "0-3#1")
	lingering.acknowledges(0, 2, kgo.AckAccept, protocol.None)
	j.reset(1)
	lingering.acknowledges(3, 3, kgo.AckAccept, protocol.NotLeaderOrFollower)
	lingering.gets(4, "1-3#1")
	lingering.acknowledges(1, 3, kgo.AckAccept, protocol.None)
	j.reset(2)
	j.worker("b").gets(4, "2-3#1")
}

// The member cannot acknowledge before its fetch is answered, and the window stays full until it does.
func TestShareFetchDoesNotWaitForItsOwnMember(t *testing.T) {
	t.Parallel()
	j := openJobs(t, startBroker(t, nil))
	records := make([]*kgo.Record, 2001)
	for i := range records {
		records[i] = &kgo.Record{Topic: "jobs"}
	}
	must.NoError(t, j.client(t).ProduceSync(j.ctx, records...).FirstErr())
	a := j.worker("a")
	a.gets(2000, "0-1999#1")
	a.ask(a.fetchRequest(1, int32(time.Hour.Milliseconds())))
	a.acknowledges(0, 1999, kgo.AckAccept, protocol.None) // a fetch that waited would have outlasted the locks
	a.gets(1, "2000-2000#1")
}

func TestShareProgressFollowsTheTopic(t *testing.T) {
	t.Parallel()
	j := openJobs(t, startBroker(t, nil))
	j.add(5)
	adm := kadm.NewClient(j.client(t))
	_, err := adm.DeleteRecords(j.ctx, kadm.Offsets{"jobs": {0: {Topic: "jobs", At: 3}}})
	must.NoError(t, err)
	j.worker("a").gets(100, "3-4#1")
	_, err = adm.DeleteTopic(j.ctx, "jobs")
	must.NoError(t, err)
	awaitTrue(j.ctx, t, "the group goes away with its only topic", func() bool {
		groups, err := adm.ListGroups(j.ctx)
		return err == nil && len(groups) == 0
	})
}

// Three franz-go consumers work on one partition, with the markers of a transaction among its records. Each releases a
// record once before it accepts it.
func TestShareConsumers(t *testing.T) {
	t.Parallel()
	j := openJobs(t, startBroker(t, nil))
	const count = 60
	producer := j.client(t, kgo.TransactionalID("tx"), kgo.DefaultProduceTopic("jobs"))
	for i := range count {
		if i%10 == 0 {
			must.NoError(t, producer.BeginTransaction())
		}
		must.NoError(t, producer.ProduceSync(j.ctx, kgo.StringRecord(fmt.Sprint(i))).FirstErr())
		if i%10 == 9 {
			must.NoError(t, producer.EndTransaction(j.ctx, kgo.TryCommit))
		}
	}
	accepted := make(chan string, 2*count)
	for range 3 {
		client := j.client(t, kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(5), kgo.FetchMaxWait(50*time.Millisecond))
		go func() {
			for j.ctx.Err() == nil {
				fetches := client.PollFetches(j.ctx)
				if fetches.IsClientClosed() {
					return
				}
				fetches.EachRecord(func(r *kgo.Record) {
					if r.DeliveryCount() == 1 {
						r.Ack(kgo.AckRelease)
					} else {
						r.Ack(kgo.AckAccept)
						accepted <- string(r.Value)
					}
				})
			}
		}()
	}
	awaitTrue(j.ctx, t, "all records are accepted", func() bool { return j.offsets() == fmt.Sprintf("start %d, lag 0", count+count/10) })
	distinct, total := map[string]bool{}, len(accepted)
	for range total {
		distinct[<-accepted] = true
	}
	if total != count || len(distinct) != count {
		t.Errorf("%d acceptances of %d different records, want %d of each", total, len(distinct), count)
	}
	refused := raw(t, j.addr, &kmsg.DeleteShareGroupOffsetsRequest{GroupID: "workers"}).(*kmsg.DeleteShareGroupOffsetsResponse)
	if protocol.ErrorCode(refused.ErrorCode) != protocol.NonEmptyGroup {
		t.Errorf("delete the offsets of a group with members: %s", shown(refused))
	}
}

func TestShareRequestsAreAuthorized(t *testing.T) {
	t.Parallel()
	b := startSecured(t)
	j := openJobs(t, &b.open)
	j.add(2)
	group, topic := rule(acl.Allow, acl.Read, acl.Group, "workers"), rule(acl.Allow, acl.Read, acl.Topic, "jobs")
	alice, w := b.as(t, "alice").SeedBrokers()[0], &worker{jobs: j, name: "a"}
	fetch := func() *kmsg.ShareFetchResponse {
		resp, err := alice.Request(b.ctx, w.fetchRequest(1, 200))
		must.NoError(t, err)
		return resp.(*kmsg.ShareFetchResponse)
	}
	b.setACLs(t, topic)
	if resp := fetch(); !slices.Equal(denialsIn(resp), []int16{denialCodes[acl.Group]}) {
		t.Errorf("a fetch without the group: %s", shown(resp))
	}
	b.setACLs(t, group, topic)
	awaitTrue(b.ctx, t, "a record", func() bool {
		defer func() { w.epoch++ }()
		return len(fetch().Topics[0].Partitions[0].AcquiredRecords) > 0
	})
	b.setACLs(t, group)
	req := w.fetchRequest(1, 200)
	req.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{{AcknowledgeTypes: []int8{1}}}
	resp, err := alice.Request(b.ctx, req)
	must.NoError(t, err)
	p, denied := resp.(*kmsg.ShareFetchResponse).Topics[0].Partitions[0], denialCodes[acl.Topic]
	if p.ErrorCode != denied || p.AcknowledgeErrorCode != denied || len(p.Records) > 0 || j.offsets() != "start 0, lag 2" {
		t.Errorf("a fetch and an acknowledgement after the topic was withdrawn: %s", shown(resp))
	}

	awaitAnswer(t, &b.open, &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "workers", MemberID: "a", SubscribedTopicNames: []string{"jobs"}},
		func(r *kmsg.ShareGroupHeartbeatResponse) int16 { return r.ErrorCode })
	resp, err = alice.Request(b.ctx, &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"workers"}})
	must.NoError(t, err)
	if !slices.Equal(denialsIn(resp), []int16{denied}) || strings.Contains(shown(resp), "jobs") {
		t.Errorf("the description of a group with a hidden topic: %s", shown(resp))
	}
}

func TestShareResetIsBounded(t *testing.T) {
	t.Parallel()
	j := openJobs(t, startBroker(t, nil))
	awaitAnswer(t, j.testBroker, &kmsg.AlterShareGroupOffsetsRequest{GroupID: strings.Repeat("g", 30_000), Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "jobs", Partitions: make([]kmsg.AlterShareGroupOffsetsRequestTopicPartition, 1000)},
	}}, func(r *kmsg.AlterShareGroupOffsetsResponse) int16 {
		if r.ErrorCode == 0 {
			t.Fatal("a small request has written 30 MB")
		}
		if protocol.ErrorCode(r.ErrorCode) == protocol.InvalidRequest {
			return 0
		}
		return r.ErrorCode
	})
}
