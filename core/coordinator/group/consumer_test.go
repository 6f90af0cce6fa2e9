package group

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// consumer is a client that speaks for one member of group "g".
type consumer struct {
	b          *broker
	group      string
	id         string
	instance   *string
	generation int32
	leader     string
	members    []string // set only for the leader
	assignment string
	protocols  []string // "range" if nil
	version    int16
	kind       string   // protocol type; "consumer" if empty
	topics     []string // subscribed topics; nil makes the metadata unreadable
}

func (b *broker) consumer() *consumer { return &consumer{b: b, group: "g", version: 7} }

func (b *broker) static(instance string) *consumer {
	c := b.consumer()
	c.instance = new(instance)
	return c
}

const session, rebalanceTimeout = 10 * time.Second, 60 * time.Second

func (c *consumer) joinRequest() *kmsg.JoinGroupRequest {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Version, req.Group, req.MemberID, req.InstanceID = c.version, c.group, c.id, c.instance
	req.ProtocolType = cmp.Or(c.kind, consumerProtocol)
	req.SessionTimeoutMillis = int32(session.Milliseconds())
	req.RebalanceTimeoutMillis = int32(rebalanceTimeout.Milliseconds())
	names := c.protocols
	if names == nil {
		names = []string{"range"}
	}
	for _, name := range names {
		p := kmsg.NewJoinGroupRequestProtocol()
		p.Name, p.Metadata = name, []byte("metadata of "+name)
		if c.topics != nil {
			m := kmsg.NewConsumerMemberMetadata()
			m.Topics = c.topics
			p.Metadata = m.AppendTo(nil)
		}
		req.Protocols = append(req.Protocols, p)
	}
	return req
}

// joinOnce sends one JoinGroup and stores the response's fields.
func (c *consumer) joinOnce() protocol.ErrorCode {
	resp := c.b.JoinGroup(c.b.t.Context(), c.joinRequest(), ClientInfo{ID: "client", Host: "127.0.0.1"})
	if resp.MemberID != "" {
		c.id = resp.MemberID
	}
	c.generation, c.leader, c.members = resp.Generation, resp.LeaderID, nil
	for _, m := range resp.Members {
		c.members = append(c.members, m.MemberID)
	}
	return protocol.ErrorCode(resp.ErrorCode)
}

// join sends JoinGroup, and repeats it after MEMBER_ID_REQUIRED.
func (c *consumer) join() protocol.ErrorCode {
	code := c.joinOnce()
	if code == protocol.MemberIDRequired {
		code = c.joinOnce()
	}
	return code
}

// sync assigns "for <member id>" to every member if it leads.
func (c *consumer) sync() protocol.ErrorCode {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Version, req.Group, req.MemberID, req.InstanceID, req.Generation = 3, c.group, c.id, c.instance, c.generation
	for _, id := range c.members {
		a := kmsg.NewSyncGroupRequestGroupAssignment()
		a.MemberID, a.MemberAssignment = id, []byte("for "+id)
		req.GroupAssignment = append(req.GroupAssignment, a)
	}
	resp := c.b.SyncGroup(c.b.t.Context(), req)
	c.assignment = string(resp.MemberAssignment)
	return protocol.ErrorCode(resp.ErrorCode)
}

func (c *consumer) heartbeat() protocol.ErrorCode {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.InstanceID, req.Generation = 3, c.group, c.id, c.instance, c.generation
	return protocol.ErrorCode(c.b.Heartbeat(c.b.t.Context(), req).ErrorCode)
}

func (c *consumer) leave() protocol.ErrorCode {
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = c.group, c.id
	return protocol.ErrorCode(c.b.LeaveGroup(c.b.t.Context(), req).ErrorCode)
}

// commit commits one offset with metadata and leader epoch 7.
func (c *consumer) commit(topic string, partition int32, at int64) protocol.ErrorCode {
	return c.b.sendCommit(c.commitRequest(topic, partition, at))
}

// sendCommit returns the code of the request's first partition.
func (b *broker) sendCommit(req *kmsg.OffsetCommitRequest) protocol.ErrorCode {
	return protocol.ErrorCode(b.OffsetCommit(b.t.Context(), req).Topics[0].Partitions[0].ErrorCode)
}

func (c *consumer) commitRequest(topic string, partition int32, at int64) *kmsg.OffsetCommitRequest {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group, req.MemberID, req.InstanceID, req.Generation = 8, c.group, c.id, c.instance, c.generation
	if c.id == "" {
		req.Generation = -1
	}
	rp := kmsg.NewOffsetCommitRequestTopicPartition()
	rp.Partition, rp.Offset, rp.LeaderEpoch, rp.Metadata = partition, at, 7, new("note")
	rt := kmsg.NewOffsetCommitRequestTopic()
	rt.Topic, rt.Partitions = topic, []kmsg.OffsetCommitRequestTopicPartition{rp}
	req.Topics = []kmsg.OffsetCommitRequestTopic{rt}
	return req
}

// call is a request that may wait.
type call <-chan protocol.ErrorCode

// begin sends a request and returns once all goroutines are blocked.
func begin(f func() protocol.ErrorCode) call {
	c := make(chan protocol.ErrorCode, 1)
	go func() { c <- f() }()
	synctest.Wait()
	return c
}

func waits(t *testing.T, what string, c call) {
	t.Helper()
	synctest.Wait()
	select {
	case code := <-c:
		t.Errorf("%s: answered %v, want it to wait", what, code)
	default:
	}
}

func want(t *testing.T, what string, got, want protocol.ErrorCode) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// join brings all consumers into one stable generation: new ones join, the others rejoin.
func join(t *testing.T, consumers ...*consumer) {
	t.Helper()
	var calls []call
	for _, c := range consumers {
		calls = append(calls, begin(c.join))
	}
	for i, c := range calls {
		want(t, "join by "+consumers[i].id, <-c, protocol.None)
	}
	syncAll(t, consumers...)
}

// syncAll has every member fetch the assignment, the leader last.
func syncAll(t *testing.T, consumers ...*consumer) {
	t.Helper()
	calls := map[*consumer]call{}
	for _, c := range consumers {
		if c.id != c.leader {
			calls[c] = begin(c.sync)
		}
	}
	for _, c := range consumers {
		if c.id == c.leader {
			want(t, "sync by the leader", c.sync(), protocol.None)
		}
	}
	for c, answer := range calls {
		want(t, "sync by "+c.id, <-answer, protocol.None)
	}
	for _, c := range consumers {
		if c.assignment != "for "+c.id {
			t.Errorf("%s was assigned %q, want %q", c.id, c.assignment, "for "+c.id)
		}
	}
}

// wantRemovedAfter sends a heartbeat every second, and expects the member to last for exactly d.
func wantRemovedAfter(t *testing.T, d time.Duration, heartbeat func() protocol.ErrorCode) {
	t.Helper()
	for range d / time.Second {
		want(t, "heartbeat before the deadline", heartbeat(), protocol.None)
		time.Sleep(time.Second)
	}
	synctest.Wait()
	want(t, "heartbeat at the deadline", heartbeat(), protocol.UnknownMemberID)
}
