//go:build integration

package compat

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/test/must"
)

var consumerScenarios = []scenario{
	{name: "renew", play: renewLocks, except: "python"},
	{name: "killed", play: killMember},
	{name: "expiry", play: expireLocks},
	{name: "compacted", play: readCompacted},
	{name: "implicit", play: acknowledgeImplicitly},
	{name: "explicit", play: acknowledgeExplicitly},
	{name: "delivery-limit", play: exhaustDeliveries},
	{name: "whole-batches", play: acquireIn("batch_optimized", "0-9#1", "10-12#1")},
	{name: "record-limit", play: acquireIn("record_limit", "0-3#1", "4-7#1"), except: "python"},
	{name: "read-committed", play: readTransactions("read_committed", 5, "0-1#1 7-8#1 10-10#1")},
	{name: "read-uncommitted", play: readTransactions("read_uncommitted", 8, "0-1#1 3-5#1 7-8#1 10-10#1")},
	{name: "compressed", play: readCompressed},
	{name: "latest", play: beginAtTheEnd},
	{name: "by-duration", play: beginByDuration},
	{name: "closed", play: closeWhileHolding},
	{name: "resubscribe", play: resubscribe},
	{name: "topic-recreated", play: recreateTopic(false)},
	{name: "topic-recreated-under-member", play: recreateTopic(true), except: "franz-go"}, // it keeps the old topic id
	{name: "id-taken", play: joinAConsumerGroup, except: "franz-go"},                      // it retries without reporting the error

	// franz-go may start one more fetch as a poll returns, which takes the records that are meant for the second member.
	{name: "two-members", play: shareAPartition, except: "franz-go"},
	{name: "two-members-whole-batches", play: acquireInTurns("batch_optimized", "0-9#1", "10-12#1"), except: "franz-go"},
	{name: "two-members-record-limit", play: acquireInTurns("record_limit", "0-3#1", "4-7#1"), except: "franz-go python"},
}

func acknowledgeImplicitly(s *scene) {
	s.begin()
	s.produce(3, 4)
	m := s.joinWith(s.client.connect(s), "implicit", "batch_optimized", 500)
	var got deliveries
	for len(got) < 7 {
		got = append(got, m.next()...)
	}
	s.expect("polled", got.String(), "0-6#1")
	m.drains()
}

func acknowledgeExplicitly(s *scene) {
	s.begin()
	s.produce(5)
	m := s.join()
	m.holds("0-4#1")
	for offset, typ := range []string{"accept", "release", "reject", "release", "accept"} {
		m.do("ack", offset, typ)
	}
	m.do("commit")
	s.awaitLag(2)
	m.accepts(2, "1-1#2 3-3#2")
	m.drains()
}

func renewLocks(s *scene) {
	const lock = 8 * time.Second
	s.begin(fmt.Sprint("share.record.lock.duration.ms=", lock.Milliseconds()))
	s.produce(1)
	m := s.join()
	held := m.holds("0-0#1")
	for end := time.Now().Add(lock + time.Second); time.Now().Before(end); time.Sleep(lock / 16) {
		m.settle(held, "renew")
	}
	s.expect("accept after the first lock's end", m.acknowledge(held, "accept"), "ok")
	m.drains()
}

func expireLocks(s *scene) {
	s.begin("share.record.lock.duration.ms=3000")
	s.produce(3)
	slow := s.join()
	expired := slow.holds("0-2#1")
	s.set("share.record.lock.duration.ms=600000")
	other := s.join()
	held := other.holds("0-2#2")
	s.note("accept too late", slow.acknowledge(expired, "accept"))
	s.expect("accept in time", other.acknowledge(held, "accept"), "ok")
	s.awaitLag(0)
}

func exhaustDeliveries(s *scene) {
	s.begin("share.delivery.count.limit=3")
	s.produce(3)
	m := s.join()
	for _, want := range []string{"0-2#1", "0-2#2", "0-0#3", "1-1#3", "2-2#3"} {
		m.settle(m.holds(want), "release")
	}
	s.produce(1)
	m.accepts(1, "3-3#1")
	m.drains()
}

// acquireIn has a member ask for four records twice.
func acquireIn(mode, first, second string) func(*scene) {
	return func(s *scene) {
		s.begin()
		s.produce(10, 3)
		m := s.joinWith(s.client.connect(s), "explicit", mode, 4)
		m.settle(m.holds(first), "accept")
		m.holds(second)
	}
}

// acquireInTurns has two members ask for four records each.
func acquireInTurns(mode, first, second string) func(*scene) {
	return func(s *scene) {
		s.begin()
		s.produce(10, 3)
		for _, want := range []string{first, second} {
			s.joinWith(s.client.connect(s), "explicit", mode, 4).holds(want)
		}
	}
}

func readTransactions(level string, count int, want string) func(*scene) {
	return func(s *scene) {
		s.begin("share.isolation.level=" + level)
		p := s.producer(kgo.TransactionalID(s.name))
		for i, size := range []int{2, 3, 2} {
			must.NoError(s.t, p.BeginTransaction())
			p.write(repeated(size, []string{"first", "aborted", "second"}[i])...)
			must.NoError(s.t, p.EndTransaction(s.ctx, i != 1))
		}
		s.await("stable offset", "10", func() string { // markers are written after the answer
			ends, _ := kadm.NewClient(s.admin).ListCommittedOffsets(s.ctx, s.name)
			return fmt.Sprint(ends[s.name][0].Offset)
		})
		s.produce(1)
		m := s.join()
		s.note("values", m.accepts(count, want).values())
		m.drains()
	}
}

// readCompacted has gaps at the start, in the middle and at the end of a batch, and in place of whole batches.
func readCompacted(s *scene) {
	s.set("share.auto.offset.reset=earliest")
	s.createTopic(map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("1"), "min.cleanable.dirty.ratio": new("0")})
	p := s.producer()
	for _, keys := range []string{"xx", "xaxbx", "xx", "cx", "z"} {
		var records []*kgo.Record
		for key := range strings.SplitSeq(keys, "") {
			records = append(records, kgo.KeyStringRecord(key, key))
		}
		time.Sleep(5 * time.Millisecond) // segment.ms
		p.write(records...)
	}
	s.await("compacted to", "[3 5 9 10 11]", func() string {
		client, err := kgo.NewClient(kgo.SeedBrokers(s.brokers...), kgo.ConsumeTopics(s.name))
		must.NoError(s.t, err)
		defer client.Close()
		var offsets []int64
		for !slices.Contains(offsets, 11) && s.ctx.Err() == nil {
			client.PollFetches(s.ctx).EachRecord(func(r *kgo.Record) { offsets = append(offsets, r.Offset) })
		}
		return fmt.Sprint(offsets)
	})
	m := s.join()
	s.expect("values", m.accepts(5, "3-3#1 5-5#1 9-11#1").values(), "a b c x z")
	m.drains()
}

// readCompressed has a part of each batch delivered again.
func readCompressed(s *scene) {
	s.begin()
	m := s.join()
	for i, codec := range []kgo.CompressionCodec{kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		value := strings.Repeat(fmt.Sprint(i), 200)
		s.producer(kgo.ProducerBatchCompression(codec)).write(repeated(3, value)...)
		for j, d := range m.holds(fmt.Sprintf("%d-%d#1", 3*i, 3*i+2)) {
			m.do("ack", d.offset, []string{"accept", "release", "accept"}[j])
		}
		m.do("commit")
		if got := m.accepts(1, fmt.Sprintf("%[1]d-%[1]d#2", 3*i+1)).values(); got != value {
			s.t.Errorf("got the value %q, want %q", got, value)
		}
	}
	m.drains()
}

// beginAtTheEnd keeps producing, because a member cannot tell when its group has looked up the end.
func beginAtTheEnd(s *scene) {
	s.createTopic(nil)
	s.produce(5)
	m, p := s.join(), s.producer()
	var got deliveries
	for len(got) == 0 {
		p.write(kgo.StringRecord("new"))
		got = m.poll(briefly)
	}
	s.expect("values", got.values(), "new")
}

func beginByDuration(s *scene) {
	s.begin("share.auto.offset.reset=by_duration:PT1H")
	p := s.producer()
	for _, age := range []time.Duration{3 * time.Hour, 2 * time.Hour, 30 * time.Minute, 0} {
		p.write(&kgo.Record{Value: []byte("job"), Timestamp: time.Now().Add(-age)})
	}
	m := s.join()
	m.accepts(2, "2-3#1")
	m.drains()
}

func shareAPartition(s *scene) {
	s.begin()
	s.produce(3)
	a := s.join()
	a.holds("0-2#1")
	s.produce(3)
	b := s.join()
	b.accepts(3, "3-5#1")
	s.awaitLag(3)
	s.awaitMembers(2)
	a.do("ack", 0, "accept")
	a.do("close")
	s.awaitMembers(1)
	b.accepts(2, "1-2#2")
	b.drains()
}

func closeWhileHolding(s *scene) {
	s.begin()
	s.produce(3)
	a := s.join()
	a.holds("0-2#1")
	a.do("ack", 0, "accept")
	a.do("close")
	b := s.join()
	b.accepts(2, "1-2#2")
	b.drains()
}

// killMember has locks that outlast the scenario, so only the end of the connection can release them.
func killMember(s *scene) {
	s.begin("share.session.timeout.ms=8000")
	s.produce(3)
	doomed, kill := s.client.connectDoomed(s)
	s.joinWith(doomed, "explicit", "batch_optimized", 500).holds("0-2#1")
	kill()
	m := s.join()
	m.accepts(3, "0-2#2")
	m.do("close")
	s.awaitMembers(0)
}

func resubscribe(s *scene) {
	s.begin()
	s.produce(2)
	m := s.join()
	m.accepts(2, "0-1#1")
	m.do("unsubscribe")
	s.produce(2)
	m.do("subscribe")
	m.accepts(2, "2-3#1")
	m.drains()
}

func recreateTopic(memberStays bool) func(*scene) {
	return func(s *scene) {
		s.begin()
		s.produce(5)
		m := s.join()
		m.accepts(5, "0-4#1")
		if !memberStays {
			m.do("close")
		}
		_, err := kadm.NewClient(s.admin).DeleteTopic(s.ctx, s.name)
		must.NoError(s.t, err)
		s.createTopic(nil)
		s.produce(2)
		if !memberStays {
			m = s.join()
		}
		m.accepts(2, "0-1#1")
		m.drains()
	}
}

func joinAConsumerGroup(s *scene) {
	s.begin()
	must.NoError(s.t, kadm.NewClient(s.admin).CommitAllOffsets(s.ctx, s.name, kadm.Offsets{s.name: {0: {Topic: s.name, LeaderEpoch: -1}}}))
	s.produce(1)
	m, answer := s.join(), ""
	for answer == "" && s.ctx.Err() == nil {
		answer = m.call("poll", briefly)
	}
	s.note("poll", answer)
	if !strings.HasPrefix(answer, "error") {
		s.t.Errorf("got %q, want an error", answer)
	}
}

// killLeader kills the leader of a consensus topic while one member holds records and another has accepted later ones.
func killLeader(s *scene) {
	s.begin()
	s.produce(3)
	a := s.join()
	held := a.holds("0-2#1")
	s.produce(3)
	b := s.join()
	b.accepts(3, "3-5#1")
	leader, err := s.cluster.Leader(s.ctx, s.cluster.Node(1), s.name, 0)
	must.NoError(s.t, err)
	must.NoError(s.t, leader.Kill())
	again := b.holds("0-2#2")
	if answer := a.acknowledge(held, "accept"); answer == "ok" {
		s.t.Error("a member has accepted records that another one holds")
	}
	b.settle(again, "accept")
	s.produce(2)
	a.accepts(2, "6-7#1")
	a.drains()
}
