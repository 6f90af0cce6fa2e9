package status

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
)

// linkedPlugin is replica 1 of three, on the broker with the same id.
type linkedPlugin struct {
	consensus.Client
	leader       uint64
	contacts     [2]time.Duration // with replicas 2 and 3
	capabilities []consensus.Capability
}

func (linkedPlugin) Health() consensus.Health { return consensus.Health{State: "running"} }

func (p linkedPlugin) Describe() consensus.Description {
	return consensus.Description{Capabilities: p.capabilities}
}

func (p linkedPlugin) LeaderFor(consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	if p.leader == 1 {
		return consensus.Leadership{Leader: 1, Role: consensus.LeaderReady}, nil
	}
	return consensus.Leadership{Leader: p.leader}, nil
}

func (linkedPlugin) Members(context.Context, consensus.GroupID) (m consensus.Membership, _ error) {
	for id := int32(1); id <= 3; id++ {
		m.Members = append(m.Members, consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: fmt.Sprint("n", id)})
	}
	return m, nil
}

func (p linkedPlugin) Status(context.Context, consensus.GroupID) (consensus.Status, error) {
	return consensus.Status{Peers: []consensus.PeerStatus{{ReplicaID: 2, LastContact: p.contacts[0]}, {ReplicaID: 3, LastContact: p.contacts[1]}}}, nil
}

func TestLinksOfABackend(t *testing.T) {
	const never = -1
	for _, tt := range []struct {
		name         string
		plugin       linkedPlugin
		port3        error // the outcome of dialling node 3
		want, probed string
	}{
		{"a leader that hears all", linkedPlugin{leader: 1}, nil, "[]", "[]"},
		{"a follower", linkedPlugin{leader: 2, contacts: [2]time.Duration{0, time.Hour}}, nil, "[]", "[]"},
		{"a silent peer", linkedPlugin{leader: 1, contacts: [2]time.Duration{time.Second, time.Minute}}, nil, "[n3 silent]", "[n3]"},
		{"a peer that has yet to answer", linkedPlugin{leader: 1, contacts: [2]time.Duration{0, never}}, nil, "[n3 unheard]", "[n3]"},
		{"a port that was never open", linkedPlugin{leader: 1, contacts: [2]time.Duration{0, never}}, context.DeadlineExceeded, "[n3 silent]", "[n3]"},
		{"an election", linkedPlugin{}, nil, "[]", "[n2 n3]"},
		{"no leader, and a closed port", linkedPlugin{}, syscall.ECONNREFUSED, "[n3 refused]", "[n2 n3]"},
		{"no leader on a store", linkedPlugin{capabilities: []consensus.Capability{consensus.CapExternalStore}}, syscall.ECONNREFUSED, "[]", "[]"},
		{
			"an idle group that may be silent",
			linkedPlugin{leader: 1, contacts: [2]time.Duration{time.Hour, time.Hour}, capabilities: []consensus.Capability{consensus.CapGroupQuiesce}},
			nil, "[]", "[]",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			var got, probed []string
			b := &Backends{Topics: Topics{Broker: 1}, Dial: func(_ context.Context, address string) (net.Conn, error) {
				mu.Lock()
				defer mu.Unlock()
				probed = append(probed, address)
				if address == "n3" && tt.port3 != nil {
					return nil, tt.port3
				}
				conn, _ := net.Pipe()
				return conn, nil
			}}
			found := b.examine(t.Context(), process{diagnosis.MetadataPort, "raft", tt.plugin, map[consensus.GroupID][]consensus.Member{consensus.Metadata: nil}})
			for _, l := range found.Links {
				got = append(got, l.Address, string(l.State))
			}
			slices.Sort(probed)
			if fmt.Sprint(got) != tt.want || fmt.Sprint(probed) != tt.probed || found.Leaderless != (tt.plugin.leader == 0 && !tt.plugin.Describe().OnStore()) {
				t.Errorf("%s: got %+v after probing %v, want %s after probing %s", tt.name, found, probed, tt.want, tt.probed)
			}
		})
	}
}
