package observer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// atOnce is shorter than any of an observer's waits.
const atOnce = time.Millisecond

func bubble(t *testing.T, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) { test(t, newCluster(t)) })
}

func TestFollowsWithoutDelay(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		n := c.observe(9, nil, 2).start()
		for range 30 {
			n.reaches(c.addTopic(1), atOnce)
			time.Sleep(333 * time.Millisecond)
		}
		c.elect(3)
		if got := n.leader(); got != 3 {
			t.Errorf("right after an election the leader is %d, want 3", got)
		}
		members, err := n.Members(t.Context(), consensus.Metadata)
		if err != nil || len(members.Members) != 3 || n.Describe().Backend != "fake" || n.snapshots != 1 {
			t.Errorf("got members %v, %v, backend %q and %d snapshots", members, err, n.Describe().Backend, n.snapshots)
		}
		if index, _, err := n.ReadIndex(t.Context(), consensus.Metadata); err != nil || index != n.images.Current().Index {
			t.Errorf("got read index %d, %v, want %d", index, err, n.images.Current().Index)
		}
		if _, err := n.ChangeMembers(t.Context(), consensus.Metadata, 0, nil); !errors.Is(err, consensus.ErrNotLeader) {
			t.Errorf("change members: got %v, want ErrNotLeader", err)
		}
	})
}

// storeClient is a member whose backend is on a store.
type storeClient struct{ consensus.Client }

func (storeClient) Describe() consensus.Description {
	return consensus.Description{Capabilities: []consensus.Capability{consensus.CapExternalStore}}
}

func TestLearnsWhetherTheLogIsOnAStore(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		if c.observe(8, nil, 2).start().Describe().OnStore() {
			t.Error("an observer of Raft believes that the log is on a store")
		}
		for id := int32(1); id <= 3; id++ {
			c.serve(id, storeClient{c.log.Replica(uint64(id))})
		}
		if !c.observe(9, nil, 2).start().Describe().OnStore() {
			t.Error("an observer does not know that the log is on a store")
		}
	})
}

func TestLeavesABadSource(t *testing.T) {
	for name, tt := range map[string]struct {
		fail   func(c *cluster, source int32)
		within time.Duration
	}{
		"silent":  {func(c *cluster, id int32) { c.with(func(b *broker) { b.hung = true }, id) }, 2 * pollWait},
		"cut off": {func(c *cluster, id int32) { c.log.Replica(uint64(id)).SetDown(true) }, atOnce},
		"behind":  {func(c *cluster, id int32) { c.log.Replica(uint64(id)).SetPaused(true) }, (stayPolls + 2) * pollWait},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *cluster) {
				n := c.observe(9, nil, 2).start()
				_, changed := n.LeaderFor(consensus.Metadata)
				tt.fail(c, n.asking())
				n.reaches(c.addTopic(1), tt.within+atOnce)
				for range 100 { // its turn comes again and again
					time.Sleep(300 * time.Millisecond)
					n.reaches(c.addTopic(1), 2*pollWait)
				}
				select {
				case <-changed:
					t.Error("one bad source made the observer doubt the leader")
				default:
				}
			})
		})
	}
}

// stuck is a replica whose plugin hangs: it keeps naming itself as the leader.
type stuck struct{ consensus.Client }

func (stuck) LeaderFor(consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	return consensus.Leadership{Term: 1, Leader: 1, Role: consensus.LeaderReady}, nil
}

func TestFindsTheNewLeaderWithinASession(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		c.serve(1, stuck{c.log.Replica(1)})
		var nodes []*node
		for id := range int32(20) {
			nodes = append(nodes, c.observe(10+id, nil, 1).start())
		}
		c.log.Replica(1).SetPaused(true)
		c.elect(2)
		time.Sleep(3*pollWait - atOnce)
		for _, n := range nodes {
			if got := n.leader(); got != 2 {
				t.Fatalf("when its session ends, an observer takes %d for the leader, want 2", got)
			}
		}
	})
}

func TestIdleObserversAreCheapAndSpread(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		const observers, seconds = 30, 30
		for id := range int32(observers) {
			c.observe(10+id, nil, 1).start()
		}
		for _, led := range []bool{true, false} {
			most := 4 // requests per observer and second
			if !led {
				c.log.Depose()
				most = 11
			}
			c.with(func(b *broker) { b.asked = 0 }, 1, 2, 3)
			time.Sleep(seconds * time.Second)
			c.with(func(b *broker) {
				if share := observers * seconds / 3; b.asked < share || b.asked > most*share {
					t.Errorf("with a leader: %t: a member had %d requests, want %d to %d", led, b.asked, share, most*share)
				}
			}, 1, 2, 3)
		}
	})
}

func TestForgetsTheLeaderWhenCutOff(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		n := c.observe(9, nil, 1).start()
		c.with(func(b *broker) { b.hung = true }, 1, 2, 3)
		time.Sleep(5 * pollWait)
		if got := n.leader(); got != consensus.NoLeader {
			t.Errorf("the leader is still %d", got)
		}
		for range 20 { // more than the members' tails hold
			c.addTopic(300 << 10)
		}
		c.with(func(b *broker) { b.hung = false }, 1, 2, 3)
		n.reaches(c.addTopic(1), 10*time.Second)
		if n.leader() != 1 || n.snapshots != 2 {
			t.Errorf("got leader %d and %d snapshots, want 1 and 2", n.leader(), n.snapshots)
		}
		c.with(func(b *broker) {
			if b.largest > pieceBytes {
				t.Errorf("a response had %d bytes, want at most %d", b.largest, pieceBytes)
			}
		}, 1, 2, 3)
	})
}

func TestSnapshotOverASlowNetworkFromASourceThatDies(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		c.addTopic(400 << 10)
		position := c.addTopic(400 << 10)
		c.with(func(b *broker) { b.perByte = 3 * pollWait / pieceBytes }, 1, 2, 3)
		n := c.observe(9, nil, 1, 2, 3).start()
		for n.leader() == consensus.NoLeader { // it comes with the first piece
			time.Sleep(pollWait)
		}
		c.with(func(b *broker) { b.down = true }, n.asking())
		n.reaches(position, time.Minute)
	})
}

// A broker that is opening partitions must still send its heartbeats to the right place.
func TestBusyLoaderHearsOfElections(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		n, release := c.observe(9, nil, 1), make(chan struct{})
		n.images.OnImage("busy", func(_, _ *metadata.Image) { <-release })
		n.start()
		for range 30 {
			c.addTopic(200 << 10)
		}
		c.elect(2)
		if n.leader() != 2 || n.backlog.bytes > maxBacklogBytes+pieceBytes {
			t.Errorf("got leader %d and a backlog of %d bytes", n.leader(), n.backlog.bytes)
		}
		close(release)
		n.reaches(c.addTopic(1), pollWait)
	})
}

// The Loader ends its subscription at a hand-over, even in the middle of a response.
func TestFollowsThroughASwitch(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		n := c.observe(9, nil, 1).start()
		c.with(func(b *broker) { b.hung = true }, 1, 2, 3)
		for step := metadata.Prepared; step <= metadata.HandedOver; step++ {
			c.commit(metadata.SwitchRecord{Highest: 1, Step: step})
		}
		c.commit(metadata.SwitchRecord{Generation: 1, Highest: 1, Step: metadata.Begun})
		position := c.addTopic(1)
		c.with(func(b *broker) { b.hung = false }, 1, 2, 3)
		n.reaches(position, 3*pollWait)
		if n.snapshots != 1 {
			t.Errorf("read %d snapshots, want only the first", n.snapshots)
		}
	})
}

// A member that restarts during a switch can name a leader of the old log, whose terms have overtaken the new one's.
func TestLeaderOfTheNewestGeneration(t *testing.T) {
	c := New(Config{}, nil, nil, discard)
	for _, step := range []struct{ generation, term, leader, want uint64 }{{0, 9, 1, 1}, {1, 7, 2, 2}, {0, 10, 3, 2}, {1, 6, 3, 2}, {1, 8, 3, 3}} {
		c.adopt(View{Generation: Generation{Number: step.generation}, Term: step.term, Leader: step.leader})
		if lead, _ := c.LeaderFor(consensus.Metadata); lead.Leader != step.want {
			t.Errorf("after %+v the leader is %d", step, lead.Leader)
		}
	}
}

func TestFindsTheMembers(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		first := c.observe(8, nil, 1).start()
		c.elect(2)
		c.with(func(b *broker) { b.down = true }, 1)
		position := c.addTopic(1)
		first.reaches(position, 2*pollWait)
		t.Log("through another observer")
		c.observe(9, nil, 1, 8).start().reaches(position, 2*pollWait)
		t.Log("through what it remembered")
		c.observe(10, func(cfg *Config, _ *node) { cfg.Remembered = first.remembered }, 1).start().reaches(position, 2*pollWait)
	})
}

func TestStopsWhenTheLogIsReplaced(t *testing.T) {
	for name, entries := range map[string]int{"shorter": 0, "longer": 20} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *cluster) {
				n := c.observe(9, nil, 1).start()
				for range 10 {
					n.reaches(c.addTopic(1), atOnce)
				}
				before := n.images.Current()
				restored, err := before.AheadOfLogs(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
				if err != nil {
					t.Fatal(err)
				}
				c.with(func(b *broker) { b.down = true }, 1, 2, 3)
				time.Sleep(pollWait)
				c.found(metadata.ClusterRecord{ID: "test"}, metadata.BrokerEpochRecord{Next: restored.NextBrokerEpoch})
				for range entries {
					c.addTopic(1)
				}
				time.Sleep(2 * pollWait)
				select {
				case err := <-n.done:
					if !errors.Is(err, ErrReplaced) || n.images.Current() != before {
						t.Errorf("got %v at position %d, want ErrReplaced at %d", err, n.images.Current().Index, before.Index)
					}
				default:
					t.Error("the observer is still running")
				}
			})
		})
	}
}

func TestPartitionsNeedARegistration(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		hasPartitions := func(cfg *Config, _ *node) { cfg.HasPartitions = true }
		c.log.Replica(2).SetPaused(true) // it does not know the node yet, which proves nothing
		position := c.commit(registration(9, 4))
		c.observe(9, hasPartitions, 2).start().reaches(position, 2*pollWait)
		stranger := c.observe(10, hasPartitions, 2).start()
		if err := <-stranger.done; !errors.Is(err, ErrUnknownDisk) || stranger.images.Current().Index != 0 {
			t.Errorf("got %v at position %d, want ErrUnknownDisk before any metadata", err, stranger.images.Current().Index)
		}
	})
}

func TestEntersBeforeItKnowsALeader(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		var entered []string
		n := c.observe(9, func(cfg *Config, n *node) {
			cfg.Enter = func(incarnation string) error {
				lead, _ := n.LeaderFor(consensus.Metadata)
				entered = append(entered, fmt.Sprint(incarnation, " ", lead.Leader))
				return nil
			}
		}, 1).start()
		n.reaches(c.addTopic(1), pollWait)
		n.reaches(c.addTopic(1), pollWait)
		if want := []string{"second 0"}; !slices.Equal(entered, want) {
			t.Errorf("got the incarnations and leaders %q, want %q", entered, want)
		}

		full := errors.New("disk full")
		failed := c.observe(10, func(cfg *Config, _ *node) { cfg.Enter = func(string) error { return full } }, 1).start()
		if err := <-failed.done; !errors.Is(err, full) || failed.leader() != consensus.NoLeader {
			t.Errorf("got %v and leader %d, want the failure and no leader", err, failed.leader())
		}
	})
}

func TestIgnoresAnotherCluster(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		n := c.observe(9, func(cfg *Config, _ *node) { cfg.ClusterID = "other" }, 1).start()
		time.Sleep(10 * pollWait)
		if n.images.Current().Index != 0 || n.leader() != consensus.NoLeader {
			t.Errorf("got position %d and leader %d from another cluster", n.images.Current().Index, n.leader())
		}
	})
}

// lagging is a replica whose log ends at a position.
type lagging struct {
	consensus.Client
	end uint64
}

func (l *lagging) Status(ctx context.Context, g consensus.GroupID) (consensus.Status, error) {
	s, err := l.Client.Status(ctx, g)
	s.CommitIndex = min(s.CommitIndex, l.end)
	return s, err
}

func TestTurnLocal(t *testing.T) {
	bubble(t, func(t *testing.T, c *cluster) {
		n := c.observe(9, nil, 1)
		local := &lagging{Client: n.local}
		n.local = local
		position := c.addTopic(1)
		n.start().reaches(position, atOnce)
		_, changed := n.LeaderFor(consensus.Metadata)

		local.end = position - 1
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := n.TurnLocal(ctx); err == nil || !n.Observing() {
			t.Fatal("a replica that is behind the observer took over")
		}
		local.end = position
		if err := n.TurnLocal(t.Context()); err != nil {
			t.Fatal(err)
		}
		<-changed
		synctest.Wait()
		c.with(func(b *broker) { b.down, b.asked = true, 0 }, 1, 2, 3)
		c.elect(3)
		n.reaches(c.addTopic(1), atOnce)
		time.Sleep(10 * pollWait)
		if lead, _ := n.LeaderFor(consensus.Metadata); lead.Role != consensus.LeaderReady {
			t.Errorf("got role %s, want that of the local replica", lead.Role)
		}
		c.with(func(b *broker) {
			if b.asked > 0 {
				t.Error("a member is still asked")
			}
		}, 1, 2, 3)
	})
}

func FuzzDecodeEntries(f *testing.F) {
	f.Add(encodeEntries([]consensus.Entry{{Term: 1, Internal: true}, {Term: 2, Data: []byte("data")}}))
	f.Add([]byte{0, 0, 0, 0, 0, 0, 0, 1, 0, 255, 255, 255, 255})
	f.Fuzz(func(t *testing.T, in []byte) {
		entries, err := decodeEntries(7, in)
		if err != nil {
			return
		}
		again, err := decodeEntries(7, encodeEntries(entries))
		same := func(a, b consensus.Entry) bool {
			return a.Index == b.Index && a.Term == b.Term && a.Internal == b.Internal && string(a.Data) == string(b.Data)
		}
		if err != nil || !slices.EqualFunc(entries, again, same) {
			t.Errorf("got %v, %v, want %v", again, err, entries)
		}
	})
}
