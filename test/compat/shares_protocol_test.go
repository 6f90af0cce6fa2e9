//go:build integration

package compat

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/must"
)

// protocolScenarios send what client libraries do not, or show what they hide.
var protocolScenarios = []scenario{
	{name: "heartbeats", play: probeHeartbeats},
	{name: "sessions", play: probeSessions},
	{name: "acknowledgements", play: probeAcknowledgements},
	{name: "renewals", play: probeRenewals},
	{name: "attempts", play: probeAttempts},
	{name: "lock-limit", play: probeLockLimit},
	{name: "batch-size", play: probeBatchSize},
	{name: "no-group", play: probeWithoutAGroup},
	{name: "offsets", play: probeOffsets},
	{name: "share-group-as-other", play: probeShareGroupAsOther},
	{name: "other-as-share-group", play: probeOtherAsShareGroup},
	{name: "newest-versions", play: probeNewestVersions},
	{name: "transactional-offsets", play: probeTransactionalOffsets},
}

var unknownID = [16]byte{1, 2, 3}

func probeHeartbeats(s *scene) {
	s.begin()
	a, b := s.probe("a"), s.probe("b")
	s.note("stay in an unknown group", code(a.heartbeat(1).ErrorCode))
	s.note("leave an unknown group", code(a.heartbeat(-1).ErrorCode))
	s.note("join without topics", code(a.heartbeat(0).ErrorCode))
	epoch := a.enter()
	s.note("interval", a.heartbeat(epoch).HeartbeatIntervalMillis)
	s.note("a later epoch", code(a.heartbeat(epoch+10).ErrorCode))
	s.note("epoch -2", code(a.heartbeat(-2).ErrorCode))
	s.note("an unknown member stays", code(b.heartbeat(epoch).ErrorCode))
	s.note("an unknown member leaves", code(b.heartbeat(-1).ErrorCode))
	groups := ask[*kmsg.ShareGroupDescribeResponse](a, &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{s.name, "", "unknown"}}).Groups
	described := map[string]string{}
	for _, g := range groups {
		described[g.GroupID] = fmt.Sprintf("%s %q %q", code(g.ErrorCode), g.GroupState, g.Assignor)
	}
	s.note("describe", described)
	left := a.heartbeat(-1)
	s.note("leave", fmt.Sprint(code(left.ErrorCode), " ", left.MemberEpoch))
}

func probeSessions(s *scene) {
	s.begin()
	s.produce(5)
	w := s.probe("a")
	w.enter()
	for _, w.epoch = range []int32{1, -1} {
		s.note(fmt.Sprint("fetch without a session in epoch ", w.epoch), w.fetch(nil))
		s.note(fmt.Sprint("acknowledge without a session in epoch ", w.epoch), w.acknowledge(false, acks(0, 0, accept)))
	}
	w.epoch = 0
	s.note("open by acknowledging", w.acknowledge(false, acks(0, 0, accept)))
	s.note("open with acknowledgements", w.fetch(nil, acks(0, 0, accept)))
	s.note("no member id", w.fetch(func(r *kmsg.ShareFetchRequest) { r.MemberID = new("") }))
	s.note("no group id", w.fetch(func(r *kmsg.ShareFetchRequest) { r.GroupID = nil }))
	w.acquire("open")
	s.note("fetch in a later epoch", w.fetch(func(r *kmsg.ShareFetchRequest) { r.ShareSessionEpoch += 5 }))
	s.note("fetch in epoch -2", w.fetch(func(r *kmsg.ShareFetchRequest) { r.ShareSessionEpoch = -2 }))
	w.epoch = 0
	s.note("open again", w.fetch(nil))
	s.note("accept in the new session", w.acknowledge(false, acks(0, 0, accept)))
	w.epoch = -1
	s.note("close by fetching", w.fetch(nil, acks(1, 1, accept)))

	other := s.probe("b")
	other.acquire("after the close")
	s.note("an unknown topic", s.probe("c").fetch(func(r *kmsg.ShareFetchRequest) { r.Topics[0].TopicID = unknownID }))
	s.note("an unknown partition", s.probe("d").fetch(func(r *kmsg.ShareFetchRequest) { r.Topics[0].Partitions[0].Partition = 7 }))
}

func probeAcknowledgements(s *scene) {
	s.begin()
	s.produce(5, 5, 5)
	a, b := s.probe("a"), s.probe("b")
	a.enter()
	a.acquire("a")
	b.acquire("b")
	for _, c := range []struct {
		step   string
		ranges []ackRange
	}{
		{"overlapping", []ackRange{acks(0, 2, accept), acks(1, 3, accept)}},
		{"one offset twice", []ackRange{acks(0, 1, accept), acks(1, 2, accept)}},
		{"descending", []ackRange{acks(4, 4, accept), acks(3, 3, accept)}},
		{"reversed", []ackRange{acks(4, 3, accept)}},
		{"no type", []ackRange{acks(3, 4)}},
		{"too few types", []ackRange{acks(2, 4, accept, accept)}},
		{"an unknown type", []ackRange{acks(3, 3, 9)}},
		{"held by another", []ackRange{acks(5, 5, accept)}},
		{"partly held by another", []ackRange{acks(4, 5, accept)}},
		{"not delivered", []ackRange{acks(12, 12, accept)}},
		{"beyond the end", []ackRange{acks(99, 99, accept)}},
		{"held", []ackRange{acks(0, 0, accept), acks(3, 4, reject, gap)}},
		{"below the start offset", []ackRange{acks(0, 0, accept)}},
		{"finished", []ackRange{acks(3, 3, accept)}},
	} {
		s.note(c.step, a.acknowledge(false, c.ranges...))
	}
	s.note("with a fetch", b.fetch(nil, acks(2, 2, accept)))
}

func probeRenewals(s *scene) {
	s.begin()
	s.produce(5)
	w := s.probe("a")
	w.enter()
	w.acquire("holds")
	only := func(r *kmsg.ShareFetchRequest) {
		r.IsRenewAck, r.MaxWaitMillis, r.MinBytes, r.MaxBytes, r.MaxRecords = true, 0, 0, 0, 0
	}
	s.note("renew", w.acknowledge(true, acks(0, 1, renew, accept)))
	s.note("renew without the flag", w.acknowledge(false, acks(0, 0, renew)))
	s.note("renew by fetching", w.fetch(only, acks(0, 0, renew)))
	s.set("share.renew.acknowledge.enable=false")
	s.await("renew where it is disabled", "INVALID_RECORD_STATE", func() string { return w.acknowledge(true, acks(0, 0, renew)) })
	s.note("renew by fetching where it is disabled", w.fetch(only, acks(0, 0, renew)))
	s.note("renew and fetch records", w.fetch(func(r *kmsg.ShareFetchRequest) { r.IsRenewAck = true }, acks(0, 0, renew)))
}

// probeAttempts shows how many records come at once as a batch approaches the default delivery limit.
func probeAttempts(s *scene) {
	s.begin()
	s.produce(4)
	w := s.probe("a")
	w.enter()
	var fetched []string
	for left := 4 * 5; left > 0 && s.ctx.Err() == nil; {
		got := w.fetch(func(r *kmsg.ShareFetchRequest) { r.ShareAcquireMode = 0 })
		var first, last int64
		if _, err := fmt.Sscanf(got, "%d-%d#", &first, &last); err == nil {
			fetched, left = append(fetched, got), left-int(last-first+1)
			w.acknowledge(false, acks(first, last, release))
		}
	}
	s.note("fetches", fetched)
	s.awaitLag(0)
}

func probeLockLimit(s *scene) {
	s.begin("share.partition.max.record.locks=100")
	s.produce(60, 60, 60)
	w := s.probe("a")
	w.enter()
	var got string
	next := func() string {
		got = w.fetch(func(r *kmsg.ShareFetchRequest) { r.ShareAcquireMode, r.MaxRecords, r.BatchSize = 0, 500, 500 })
		return fmt.Sprint(got != "")
	}
	s.await("has records", "true", next)
	s.note("up to the limit", got)
	s.note("accept all but the first", w.acknowledge(false, acks(1, 119, accept)))
	s.note("has more", next())
	s.note("accept the first", w.acknowledge(false, acks(0, 0, accept)))
	s.await("has more", "true", next)
	s.note("the rest", got)
}

func probeBatchSize(s *scene) {
	s.begin()
	s.produce(50, 50, 20, 40, 10)
	w := s.probe("a")
	w.enter()
	var acquired []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
	for len(acquired) == 0 && s.ctx.Err() == nil {
		acquired = w.acquireFrom(s.topicID, 0, 50)
	}
	s.note("ranges", acquired)
}

func probeWithoutAGroup(s *scene) {
	s.begin()
	s.produce(5)
	w := s.probe("a")
	got := w.fetch(nil)
	for s.target.name == "kafka" && got == "" && s.ctx.Err() == nil { // it has yet to look for the group's state
		got = w.fetch(nil)
	}
	s.note("fetch", got)
}

func probeOffsets(s *scene) {
	s.begin()
	s.produce(5, 5)
	w := s.probe("a")
	s.note("all of an unknown group", w.offsets())
	s.note("a topic of an unknown group", w.offsets(s.name))
	s.note("delete in an unknown group", w.deleteOffsets(s.name))
	w.enter()
	s.note("all before the first fetch", w.offsets())
	s.note("an unknown topic", w.offsets("unknown"))
	w.acquire("holds")
	s.note("before the first acknowledgement", w.offsets())
	w.acknowledge(false, acks(0, 1, accept), acks(3, 3, reject))
	s.note("after acknowledgements", w.offsets())
	w.epoch = -1
	w.acknowledge(false, acks(2, 2, accept), acks(4, 4, accept))
	w.heartbeat(-1)
	s.note("alter an unknown partition", w.alterOffset(s.name, 7, 0))
	s.note("alter", w.alterOffset(s.name, 0, 7))
	s.note("altered", w.offsets())
	s.note("alter beyond the end", w.alterOffset(s.name, 0, 99))
	s.note("beyond the end", w.offsets())
	s.note("alter to a negative offset", w.alterOffset(s.name, 0, -5))
	s.note("delete", w.deleteOffsets(s.name))
	s.note("delete again", w.deleteOffsets(s.name))
	s.note("deleted", w.offsets(s.name))
}

func (w *probe) commitOffset(topic [16]byte) string {
	return code(ask[*kmsg.OffsetCommitResponse](w, &kmsg.OffsetCommitRequest{Version: 10, Group: w.name, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{TopicID: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}},
	}}).Topics[0].Partitions[0].ErrorCode)
}

func (w *probe) fetchOffset(topic [16]byte) string {
	g := ask[*kmsg.OffsetFetchResponse](w, &kmsg.OffsetFetchRequest{Version: 10, Groups: []kmsg.OffsetFetchRequestGroup{
		{Group: w.name, MemberEpoch: -1, Topics: []kmsg.OffsetFetchRequestGroupTopic{{TopicID: topic, Partitions: []int32{0}}}},
	}}).Groups[0]
	if g.ErrorCode != 0 {
		return "group " + code(g.ErrorCode)
	}
	p := g.Topics[0].Partitions[0]
	return fmt.Sprint(code(p.ErrorCode), " ", p.Offset)
}

func (w *probe) joinAsConsumer() *kmsg.ConsumerGroupHeartbeatResponse {
	return ask[*kmsg.ConsumerGroupHeartbeatResponse](w, &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: w.name, MemberID: w.id, RebalanceTimeoutMillis: 60_000, SubscribedTopicNames: []string{w.name}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	})
}

func (w *probe) describeAsClassic() {
	for _, version := range []int16{5, 6} {
		g := ask[*kmsg.DescribeGroupsResponse](w, &kmsg.DescribeGroupsRequest{Version: version, Groups: []string{w.name}}).Groups[0]
		w.note(fmt.Sprint("DescribeGroups ", version), code(g.ErrorCode)+" "+g.State)
	}
}

func probeShareGroupAsOther(s *scene) {
	s.begin()
	member, w := s.probe("a"), s.probe("b")
	member.enter()
	for range 2 { // with a member, and without
		s.note("ConsumerGroupHeartbeat", code(w.joinAsConsumer().ErrorCode))
		s.note("JoinGroup", code(ask[*kmsg.JoinGroupResponse](w, &kmsg.JoinGroupRequest{
			Version: 9, Group: s.name, SessionTimeoutMillis: 30_000, RebalanceTimeoutMillis: 30_000, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
		}).ErrorCode))
		s.note("OffsetCommit", w.commitOffset(s.topicID))
		s.note("OffsetFetch", w.fetchOffset(s.topicID))
		s.note("OffsetDelete", code(ask[*kmsg.OffsetDeleteResponse](w, &kmsg.OffsetDeleteRequest{Group: s.name, Topics: []kmsg.OffsetDeleteRequestTopic{
			{Topic: s.name, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}},
		}}).ErrorCode))
		s.note("ConsumerGroupDescribe", code(ask[*kmsg.ConsumerGroupDescribeResponse](w, &kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: []string{s.name}}).Groups[0].ErrorCode))
		w.describeAsClassic()
		member.heartbeat(-1)
	}
}

func probeOtherAsShareGroup(s *scene) {
	s.begin()
	w := s.probe("a")
	s.expect("ConsumerGroupHeartbeat", code(w.joinAsConsumer().ErrorCode), "NONE")
	s.note("ShareGroupHeartbeat", code(w.heartbeat(0, s.name).ErrorCode))
	s.note("ShareGroupDescribe", code(ask[*kmsg.ShareGroupDescribeResponse](w, &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{s.name}}).Groups[0].ErrorCode))
	s.note("DescribeShareGroupOffsets", w.offsets())
	s.note("AlterShareGroupOffsets", w.alterOffset(s.name, 0, 0))
	s.note("DeleteShareGroupOffsets", w.deleteOffsets(s.name))
	w.describeAsClassic()
}

func probeNewestVersions(s *scene) {
	s.begin()
	w := s.probe("a")
	w.describeAsClassic()
	s.note("DeleteGroups 3", code(ask[*kmsg.DeleteGroupsResponse](w, &kmsg.DeleteGroupsRequest{Version: 3, Groups: []string{s.name}}).Groups[0].ErrorCode))
	for _, topic := range [][16]byte{s.topicID, unknownID, {}} {
		s.note("OffsetCommit 10", w.commitOffset(topic))
		s.note("OffsetFetch 10", w.fetchOffset(topic))
	}
	s.note("Produce 13", code(ask[*kmsg.ProduceResponse](w, &kmsg.ProduceRequest{Version: 13, Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{
		{TopicID: unknownID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: (&kmsg.RecordBatch{Length: 49, Magic: 2}).AppendTo(nil)}}},
	}}).Topics[0].Partitions[0].ErrorCode))

	find := func(version int16, key string) string {
		return code(ask[*kmsg.FindCoordinatorResponse](w, &kmsg.FindCoordinatorRequest{Version: version, CoordinatorType: 2, CoordinatorKeys: []string{key}}).Coordinators[0].ErrorCode)
	}
	const key = "group:AQIDAAAAAAAAAAAAAAAAAA:0"
	s.await("FindCoordinator 6", "NONE", func() string { return find(6, key) })
	s.note("FindCoordinator 5", find(5, key))
	for _, key := range []string{"group", "group:topic:0", "group:AQIDAAAAAAAAAAAAAAAAAA:x"} {
		s.note("FindCoordinator 6 of "+key, find(6, key))
	}

	cluster := ask[*kmsg.MetadataResponse](w, &kmsg.MetadataRequest{Version: 13, Topics: []kmsg.MetadataRequestTopic{{TopicID: unknownID}}})
	s.note("Metadata 13", code(cluster.ErrorCode)+" "+code(cluster.Topics[0].ErrorCode))
	for _, c := range []struct {
		step    string
		cluster *string
		node    int32
	}{
		{"no ids", nil, -1},
		{"both ids", cluster.ClusterID, 1},
		{"only the node", nil, 1},
		{"only the cluster", cluster.ClusterID, -1},
		{"another cluster", new("other"), 1},
		{"another node", cluster.ClusterID, 2},
	} {
		req := &kmsg.ApiVersionsRequest{Version: 5, ClientSoftwareName: "test", ClientSoftwareVersion: "1", ClusterID: c.cluster, NodeID: c.node}
		s.note("ApiVersions 5 with "+c.step, code(ask[*kmsg.ApiVersionsResponse](s.probe("b"), req).ErrorCode))
	}
}

func probeTransactionalOffsets(s *scene) {
	s.begin()
	w, p := s.probe("a"), s.producer(kgo.TransactionalID(s.name))
	must.NoError(s.t, p.BeginTransaction())
	p.write(kgo.StringRecord("job"))
	id, epoch, err := p.ProducerID(s.ctx)
	must.NoError(s.t, err)
	commit := func(step string, topic [16]byte, member string, generation int32) {
		for _, version := range []int16{5, 6} {
			resp := ask[*kmsg.TxnOffsetCommitResponse](w, &kmsg.TxnOffsetCommitRequest{
				Version: version, TransactionalID: s.name, Group: s.name, ProducerID: id, ProducerEpoch: epoch, Generation: generation, MemberID: member,
				Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: s.name, TopicID: topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}}},
			})
			s.note(fmt.Sprint(step, " in version ", version), code(resp.Topics[0].Partitions[0].ErrorCode))
		}
	}
	commit("an unknown group", s.topicID, w.id, 3)
	generation := w.joinAsConsumer().MemberEpoch
	commit("an unknown member", s.topicID, "unknown", generation)
	commit("a later epoch", s.topicID, w.id, generation+5)
	commit("a stale epoch", s.topicID, w.id, generation-1)
	commit("an unknown topic id", unknownID, w.id, generation)
	commit("the member's epoch", s.topicID, w.id, generation)
	must.NoError(s.t, p.EndTransaction(s.ctx, kgo.TryCommit))
	s.await("committed", "1", func() string {
		offsets, _ := kadm.NewClient(s.admin).FetchOffsets(s.ctx, s.name)
		return fmt.Sprint(offsets[s.name][0].At)
	})
}
