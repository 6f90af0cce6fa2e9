package etcdraft

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/peers"
	"github.com/quorate/quorate/test/must"
)

// frozen is a peers.Handler that never returns from Receive.
type frozen struct{ peers.Handler }

func (frozen) Receive(ctx context.Context, _ uint64, _ []byte) error {
	<-ctx.Done()
	return ctx.Err()
}

func (frozen) Gone(uint64) {}

// deaf accepts connections as replica id would, and then never reads, like a process that was stopped.
func deaf(t *testing.T, id uint64) (address string) {
	t.Helper()
	transport, err := peers.Listen(peers.Config{
		Start:    consensus.StartConfig{ClusterID: "test", ReplicaID: id, Peer: consensus.PeerEndpoint{Listen: "127.0.0.1:0"}},
		Protocol: peerMagic, Version: peerProtocol,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(transport.Close)
	k, err := transport.Open(consensus.GroupSpec{ID: consensus.Metadata}, frozen{})
	if err != nil {
		t.Fatal(err)
	}
	k.SetMembers(peers.Membership{})
	return transport.Address()
}

func TestStoppedPeerDoesNotDelayOthers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, `{"peer_queue_length": 64, "log_segment_bytes": 1048576}`)
	c.members = append(c.members, consensus.Member{ReplicaID: 3, Address: deaf(t, 3), Role: consensus.Voter})
	c.openAll()
	data := bytes.Repeat([]byte("x"), 64<<10)
	for range 100 { // 6 MB, more than a socket buffers
		c.commit(data)
	}
	i, _ := c.leader(c.groups)
	// Heartbeats alone would fill the connection and then the queue without blocking. Flood the remaining space.
	g := c.groups[i].(*group)
	must.Eventually(t, "messages to the stopped peer are dropped and counted", func() bool {
		c.commit(data)
		for range 64 {
			g.link.send(bigMessage(uint64(i+1), 3))
		}
		return g.link.peers.Peer(3).Dropped > 0
	})
	must.Eventually(t, "the status to report the drops", func() bool {
		for _, s := range c.groups[i].Status().Peers {
			if s.ReplicaID == 3 && s.Dropped > 0 && s.LastContact == -1 {
				return true
			}
		}
		return false
	})
	c.commit([]byte("afterwards"))
}

func TestLinksThatBreakLoseNothing(t *testing.T) {
	t.Parallel()
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(uint64(seed), 1))
			c := newCluster(t, 3, "", proxied)
			c.openAll()
			var want []string
			for n := range 60 {
				if rng.IntN(6) == 0 {
					c.proxies[rng.IntN(3)].cut()
				}
				if rng.IntN(40) == 0 {
					c.restart(rng.IntN(3))
				}
				r := c.commit(fmt.Appendf(nil, "proposal %d", n))
				want = append(want, fmt.Sprintf("/%d false %q", r.Index, fmt.Sprintf("proposal %d", n)))
			}
			last := c.commit([]byte("last")).Index
			var first []string
			for i, g := range c.groups {
				must.Eventually(t, "all replicas to have everything", func() bool {
					_, commit, _, err := g.Read(last, 1)
					return err == nil && commit >= last
				})
				got, err := dump(g, 1)
				if err != nil {
					t.Fatal(err)
				}
				got = got[:last]
				if i == 0 {
					first = got
				}
				if !slices.Equal(got, first) {
					t.Fatalf("replica %d and replica 1 differ:\n%v\n%v", i+1, got, first)
				}
			}
			all := strings.Join(first, "\n")
			for _, w := range want {
				if !strings.Contains(all, w) {
					t.Errorf("committed, but not in the log: %s", w)
				}
			}
		})
	}
}
