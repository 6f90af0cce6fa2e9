package group

import (
	"slices"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// agent is a client that speaks the new protocol for one member of group "g".
type agent struct {
	b        *broker
	group    string
	id       string
	instance *string
	epoch    int32
	topics   []string
	regex    *string
	assignor *string
	owned    partitions
	message  string // the last error message
}

func (b *broker) agent(topics ...string) *agent {
	return &agent{b: b, group: "g", id: uuid.NewString(), topics: topics}
}

func (a *agent) request() *kmsg.ConsumerGroupHeartbeatRequest {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch, req.InstanceID = 1, a.group, a.id, a.epoch, a.instance
	return req
}

// full adds the fields that a client sends when it joins, or when something has changed.
func (a *agent) full() *kmsg.ConsumerGroupHeartbeatRequest {
	req := a.request()
	req.RebalanceTimeoutMillis = int32(rebalanceTimeout.Milliseconds())
	req.SubscribedTopicNames, req.SubscribedTopicRegex, req.ServerAssignor = a.topics, a.regex, a.assignor
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for topic, indexes := range a.owned.topics {
		t := kmsg.NewConsumerGroupHeartbeatRequestTopic()
		t.TopicID, t.Partitions = topic, indexes
		req.Topics = append(req.Topics, t)
	}
	return req
}

// send returns the assignment if there is one in the response.
func (a *agent) send(req *kmsg.ConsumerGroupHeartbeatRequest) (assigned ownership, code protocol.ErrorCode) {
	resp := a.b.ConsumerGroupHeartbeat(a.b.t.Context(), req, ClientInfo{ID: "client", Host: "127.0.0.1"})
	if resp.ErrorCode != 0 {
		a.message = deref(resp.ErrorMessage)
		return nil, protocol.ErrorCode(resp.ErrorCode)
	}
	a.id, a.epoch = *resp.MemberID, resp.MemberEpoch
	if resp.Assignment == nil {
		return nil, protocol.None
	}
	var ps []partition
	for _, t := range resp.Assignment.Topics {
		for _, p := range t.Partitions {
			ps = append(ps, partition{t.TopicID, p})
		}
	}
	got := newPartitions(ps)
	return &got, protocol.None
}

// join joins the group and accepts the assignment.
func (a *agent) join() protocol.ErrorCode {
	a.epoch, a.owned = epochToJoin, nil
	return a.take(a.full())
}

// beat reports the owned partitions and accepts the assignment.
func (a *agent) beat() protocol.ErrorCode { return a.take(a.full()) }

func (a *agent) take(req *kmsg.ConsumerGroupHeartbeatRequest) protocol.ErrorCode {
	assigned, code := a.send(req)
	if assigned != nil {
		a.owned = *assigned
	}
	return code
}

func (a *agent) leave(epoch int32) protocol.ErrorCode {
	req := a.request()
	req.MemberEpoch = epoch
	_, code := a.send(req)
	return code
}

func (a *agent) commit(topic string, at int64) protocol.ErrorCode {
	c := &consumer{b: a.b, group: a.group, id: a.id, generation: a.epoch}
	req := c.commitRequest(topic, 0, at)
	req.Version = 9
	return protocol.ErrorCode(a.b.OffsetCommit(a.b.t.Context(), req).Topics[0].Partitions[0].ErrorCode)
}

// fetch returns the code of an OffsetFetch that names the member.
func (a *agent) fetch() protocol.ErrorCode {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Version = 9
	rg := kmsg.NewOffsetFetchRequestGroup()
	rg.Group, rg.MemberID, rg.MemberEpoch = a.group, &a.id, a.epoch
	req.Groups = append(req.Groups, rg)
	return protocol.ErrorCode(a.b.OffsetFetch(a.b.t.Context(), req).Groups[0].ErrorCode)
}

func (a *agent) wantOwned(want partitions) {
	a.b.t.Helper()
	if !slices.Equal(a.owned, want) {
		a.b.t.Errorf("member %s owns %v, want %v", a.id, a.owned, want)
	}
}

func (b *broker) describeConsumers(group string) kmsg.ConsumerGroupDescribeResponseGroup {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Version, req.Groups = 1, []string{group}
	return b.ConsumerGroupDescribe(b.t.Context(), req).Groups[0]
}

func (b *broker) wantConsumers(state string) {
	b.t.Helper()
	if got := b.describeConsumers("g").State; got != state {
		b.t.Errorf("got state %s, want %s", got, state)
	}
}

// settleAgents sends heartbeats until the group is stable.
func settleAgents(t *testing.T, agents ...*agent) {
	t.Helper()
	for range 10 {
		for _, a := range agents {
			want(t, "heartbeat", a.beat(), protocol.None)
		}
		if agents[0].b.describeConsumers("g").State == stable.String() {
			return
		}
	}
	t.Error("the group did not become stable")
}
