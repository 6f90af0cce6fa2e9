package group

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/slow"
)

// ledger records the consumer of each partition, as the clients see it.
type ledger struct {
	t  *testing.T
	mu sync.Mutex
	of map[partition]string
}

func (l *ledger) claim(id string, ps partitions) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range ps {
		if other, taken := l.of[p]; taken && other != id {
			l.t.Errorf("partition %d is consumed by %s and by %s", p.index, other, id)
		}
		l.of[p] = id
	}
}

func (l *ledger) release(id string, ps partitions) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range ps {
		if l.of[p] == id {
			delete(l.of, p)
		}
	}
}

// client is one consumer process: it joins, runs for a while, and then leaves or crashes.
type client interface {
	// step performs the client's next action and returns how long to wait afterwards.
	step() time.Duration
	// end stops the client. A client that crashes does not leave the group.
	end(crash bool)
}

// newClient speaks the new protocol.
type newClient struct {
	*agent
	ledger *ledger
	rand   *rand.Rand
}

func (c *newClient) step() time.Duration {
	req := c.request()
	if c.epoch == epochToJoin || c.rand.IntN(2) == 0 {
		req = c.full()
	}
	assigned, code := c.send(req)
	switch code {
	case protocol.None:
	case protocol.UnknownMemberID, protocol.FencedMemberEpoch:
		c.ledger.release(c.id, c.owned)
		c.epoch, c.owned = epochToJoin, nil
		return 0
	default: // the coordinator is moving
		return time.Second
	}
	if assigned == nil {
		return 5 * time.Second
	}
	lost, gained := c.owned.without(*assigned), assigned.without(c.owned)
	c.ledger.claim(c.id, gained)
	if len(lost) > 0 { // commits what it has processed
		time.Sleep(time.Duration(c.rand.IntN(1000)) * time.Millisecond)
		c.ledger.release(c.id, lost)
	}
	c.owned = *assigned
	if len(lost)+len(gained) == 0 {
		return 5 * time.Second
	}
	_, _ = c.send(c.full()) // acknowledge the assignment
	return time.Second
}

func (c *newClient) end(crash bool) {
	c.ledger.release(c.id, c.owned)
	if !crash {
		c.leave(epochToLeave)
	}
}

// classicClient speaks the classic protocol. It revokes all its partitions before it rejoins.
type classicClient struct {
	*consumer
	ledger *ledger
	owned  partitions
	stable bool
	topic  string
	size   int32
}

func (c *classicClient) step() time.Duration {
	if c.stable {
		switch c.heartbeat() {
		case protocol.None:
			return 3 * time.Second
		case protocol.RebalanceInProgress:
		case protocol.UnknownMemberID, protocol.IllegalGeneration:
			c.forget()
		default:
			return time.Second
		}
	}
	c.ledger.release(c.id, c.owned)
	c.owned, c.stable = nil, false
	code := c.join()
	if code == protocol.None {
		code = c.fetchAssignment()
	}
	if code == protocol.None {
		c.stable = true
		return 3 * time.Second
	}
	if code == protocol.UnknownMemberID {
		c.forget()
	}
	return 100 * time.Millisecond
}

func (c *classicClient) forget() {
	c.ledger.release(c.id, c.owned)
	c.owned, c.id = nil, ""
}

// fetchAssignment has the leader assign the partitions round-robin.
func (c *classicClient) fetchAssignment() protocol.ErrorCode {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Version, req.Group, req.MemberID, req.Generation = 3, c.group, c.id, c.generation
	for i, id := range c.members {
		t := kmsg.NewConsumerMemberAssignmentTopic()
		t.Topic = c.topic
		for p := int32(i); p < c.size; p += int32(len(c.members)) {
			t.Partitions = append(t.Partitions, p)
		}
		assignment := kmsg.NewConsumerMemberAssignment()
		assignment.Topics = append(assignment.Topics, t)
		a := kmsg.NewSyncGroupRequestGroupAssignment()
		a.MemberID, a.MemberAssignment = id, assignment.AppendTo(nil)
		req.GroupAssignment = append(req.GroupAssignment, a)
	}
	resp := c.b.SyncGroup(c.b.t.Context(), req)
	if resp.ErrorCode == 0 {
		c.owned = readAssignment(c.b.images.Current(), resp.MemberAssignment)
		c.ledger.claim(c.id, c.owned)
	}
	return protocol.ErrorCode(resp.ErrorCode)
}

func (c *classicClient) end(crash bool) {
	c.ledger.release(c.id, c.owned)
	if !crash {
		c.leave()
	}
}

// 200 clients join and leave one group for two minutes, while its coordinator moves. No partition is
// ever consumed by two of them, and in the end all are consumed.
//
//test:omit mutate
//test:omit race:gate
func TestChurn(t *testing.T) {
	slow.Test(t)
	const clients, partitionCount = 200, 250
	for _, tt := range []struct {
		name    string
		classic func(i int) bool // which clients speak the classic protocol
	}{
		{"new protocol", func(int) bool { return false }},
		{"classic protocol", func(int) bool { return true }},
		{"both", func(i int) bool { return i%2 == 0 }},
		{"mostly classic", func(i int) bool { return i%40 != 0 }}, // the group changes its kind now and then
	} {
		t.Run(tt.name, func(t *testing.T) {
			scenario(t, func(c *Config) { c.MaxSessionTimeout = time.Hour }, func(t *testing.T, b *broker) {
				b.images.apply(t, topicRecords(7, "many", partitionCount)...)
				l := &ledger{t: t, of: map[partition]string{}}
				churning, stopChurn := context.WithTimeout(t.Context(), 2*time.Minute)
				defer stopChurn()
				running, stop := context.WithCancel(t.Context())
				var all sync.WaitGroup
				for i := range clients {
					r := rand.New(rand.NewPCG(uint64(i), 1))
					start := func() client {
						if tt.classic(i) {
							c := b.consumer()
							c.topics = []string{"many"}
							return &classicClient{consumer: c, ledger: l, topic: "many", size: partitionCount}
						}
						return &newClient{agent: b.agent("many"), ledger: l, rand: r}
					}
					all.Go(func() { live(churning, running, r, start) })
				}
				for churning.Err() == nil {
					time.Sleep(25 * time.Second)
					b.failover()
				}
				time.Sleep(5 * time.Minute) // the sessions of crashed members have expired, and all have rejoined
				l.mu.Lock()
				if len(l.of) != partitionCount {
					t.Errorf("%d of %d partitions are consumed", len(l.of), partitionCount)
				}
				members := map[string]int{}
				for _, id := range l.of {
					members[id]++
				}
				if len(members) != clients {
					t.Errorf("%d of %d clients have partitions", len(members), clients)
				}
				l.mu.Unlock()
				t.Log(fmt.Sprint(b.describeConsumers("g").State, " ", b.describeConsumers("g").Epoch, " ", b.describe("g").State, " ", b.log.Appends()))
				stop()
				all.Wait()
			})
		})
	}
}

// live runs one client after the other while there is churn, and the last one until the end.
func live(churning, running context.Context, r *rand.Rand, start func() client) {
	time.Sleep(time.Duration(r.IntN(20_000)) * time.Millisecond)
	for running.Err() == nil {
		c, dies := start(), time.Now().Add(time.Duration(5+r.IntN(60))*time.Second)
		for running.Err() == nil && (churning.Err() != nil || time.Now().Before(dies)) {
			time.Sleep(c.step())
		}
		c.end(r.IntN(4) == 0)
	}
}
