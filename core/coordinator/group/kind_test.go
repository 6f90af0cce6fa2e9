package group

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// rosterKind is a third kind of group, built the way a real one would be. A roster only tracks its
// members: like a share group, it has its own records and APIs, and no committed offsets.
var rosterKind = &kind{
	name: "roster",
	keys: []int16{rosterKey, rosterMemberKey},
	new: func(e *env, id string) group {
		return &roster{env: e, id: id, sessions: map[string]*coordinator.Timer{}}
	},
}

const rosterKey, rosterMemberKey = 900, 901

type roster struct {
	*env
	id       string
	recorded bool
	sessions map[string]*coordinator.Timer // by member id
}

func rosterRecordKey(version int16, id, member string) []byte {
	return append(kbin.AppendString(kbin.AppendInt16(nil, version), id), member...)
}

func (g *roster) replay(version int16, key, value []byte) error {
	switch member := string(key); {
	case version == rosterKey:
		g.recorded = value != nil
	case value == nil:
		delete(g.sessions, member)
	case g.sessions[member] == nil:
		g.sessions[member] = g.timers.New(g.id, func(t *coordinator.Turn) {
			t.Write(rosterRecordKey(rosterMemberKey, g.id, member), nil)
		})
	}
	return nil
}

func (g *roster) start(now time.Time) {
	for _, timer := range g.sessions {
		timer.Set(now.Add(session))
	}
}

func (g *roster) stop(protocol.ErrorCode)      {}
func (g *roster) isEmpty() bool                { return len(g.sessions) == 0 }
func (g *roster) size() int                    { return len(g.sessions) }
func (g *roster) unused() bool                 { return !g.recorded && g.isEmpty() }
func (g *roster) erase(write func(key []byte)) { write(rosterRecordKey(rosterKey, g.id, "")) }

func (g *roster) listing() (protocolType, state string) {
	if g.isEmpty() {
		return "names", "Empty"
	}
	return "names", "Stable"
}

func (g *roster) expire(ts *tombstones) {
	if g.isEmpty() {
		g.erase(ts.write)
	}
}

// rosterHeartbeat adds a member to roster "g", or renews its session.
func (b *broker) rosterHeartbeat(member string) protocol.ErrorCode {
	_, err := on(b.t.Context(), b.Coordinator, "g", func(m *machine, t *coordinator.Turn, r coordinator.Reply[struct{}]) {
		found := m.groups.find("g")
		if _, ok := found.(*roster); found != nil && !ok {
			r.Fail(protocol.Errorf(protocol.GroupIDNotFound, "g is not a roster"))
			return
		}
		t.Write(rosterRecordKey(rosterKey, "g", ""), []byte{0})
		t.Write(rosterRecordKey(rosterMemberKey, "g", member), []byte{0})
		t.OnApplied(func(err error) {
			if g, ok := m.groups.find("g").(*roster); ok && err == nil {
				g.sessions[member].Set(t.Now.Add(session))
			}
		})
		r.SendCommitted(t, struct{}{})
	})
	return protocol.CodeOf(err)
}

// wantRoster checks the members of roster "g", and how ListGroups shows it. The state "" means that
// there is no group.
func (b *broker) wantRoster(state string, members ...string) {
	b.t.Helper()
	synctest.Wait()
	got := peek(b.t, b, func(m *machine) []string {
		if g, ok := m.groups.find("g").(*roster); ok {
			return slices.Sorted(maps.Keys(g.sessions))
		}
		return nil
	})
	if !slices.Equal(got, members) {
		b.t.Errorf("got members %q, want %q", got, members)
	}
	var listed, want []string
	for _, g := range b.ListGroups(b.t.Context(), kmsg.NewPtrListGroupsRequest()).Groups {
		listed = append(listed, g.Group, g.GroupType, g.ProtocolType, g.GroupState)
	}
	if state != "" {
		want = []string{"g", "roster", "names", state}
	}
	if !slices.Equal(listed, want) {
		b.t.Errorf("ListGroups shows %q, want %q", listed, want)
	}
}

// A kind needs only its own code and an entry in kinds.
func TestThirdKind(t *testing.T) {
	registered := kinds
	kinds = append(slices.Clone(kinds), rosterKind)
	t.Cleanup(func() { kinds = registered })

	for name, run := range map[string]func(t *testing.T, b *broker){
		"sessions restart after a failover": func(t *testing.T, b *broker) {
			want(t, "heartbeat", b.rosterHeartbeat("b"), protocol.None)
			time.Sleep(session / 2)
			b.failover()
			time.Sleep(session / 2)
			b.wantRoster("Stable", "a", "b")
			want(t, "heartbeat", b.rosterHeartbeat("b"), protocol.None)
			time.Sleep(session / 2)
			b.wantRoster("Stable", "b")
		},
		"the sweep erases it": func(t *testing.T, b *broker) {
			time.Sleep(session)
			b.wantRoster("Empty")
			time.Sleep(b.cfg.OffsetsRetentionCheckInterval)
			b.wantRoster("")
		},
		"DeleteGroups frees its id": func(t *testing.T, b *broker) {
			want(t, "delete with a member", b.deleteGroup(t.Context(), "g"), protocol.NonEmptyGroup)
			time.Sleep(session + time.Second)
			want(t, "delete", b.deleteGroup(t.Context(), "g"), protocol.None)
			b.failover()
			b.wantRoster("")
			want(t, "join", b.agent("orders").join(), protocol.None)
			want(t, "heartbeat in a consumer group", b.rosterHeartbeat("a"), protocol.GroupIDNotFound)
		},
		"it counts against the limit": func(t *testing.T, b *broker) {
			b.reconfigure(func(c *Config) { c.MaxGroups = 1 })
			other := b.consumer()
			other.group = "other"
			want(t, "join", other.join(), protocol.CoordinatorNotAvailable)
		},
		"the APIs of other kinds refuse it": func(t *testing.T, b *broker) {
			c := b.consumer()
			want(t, "JoinGroup", c.join(), protocol.InconsistentGroupProtocol)
			want(t, "OffsetCommit", c.commit("orders", 0, 1), protocol.GroupIDNotFound)
			want(t, "TxnOffsetCommit", b.txnCommit(1, "g", 0, 1), protocol.GroupIDNotFound)
			want(t, "OffsetDelete", protocol.ErrorCode(b.OffsetDelete(t.Context(), &kmsg.OffsetDeleteRequest{Group: "g"}).ErrorCode), protocol.GroupIDNotFound)
			c.id = "a"
			want(t, "SyncGroup", c.sync(), protocol.UnknownMemberID)
			want(t, "Heartbeat", c.heartbeat(), protocol.UnknownMemberID)
			want(t, "LeaveGroup", c.leave(), protocol.UnknownMemberID)
			want(t, "ConsumerGroupHeartbeat", b.agent("orders").join(), protocol.GroupIDNotFound)
			want(t, "ConsumerGroupDescribe", protocol.ErrorCode(b.describeConsumers("g").ErrorCode), protocol.GroupIDNotFound)
			b.wantState(dead)
			b.wantOffsets("g", nil)
			b.wantRoster("Stable", "a")
		},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, nil, func(t *testing.T, b *broker) {
				want(t, "first heartbeat", b.rosterHeartbeat("a"), protocol.None)
				run(t, b)
			})
		})
	}
}
