package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/protocol"
)

var (
	discard    = slog.New(slog.DiscardHandler)
	generation = observer.Generation{Number: 3, Backend: "fake"}
)

// fakeCluster is a cluster as its leader's Steward sees it.
type fakeCluster struct {
	*consensustest.Fake
	t         *testing.T
	steward   *Steward
	image     atomic.Pointer[metadata.Image]
	lastID    atomic.Uint64
	switching atomic.Bool
	fixed     atomic.Bool // the backend cannot change its members
	offers    atomic.Int32
	observers sync.Map // interbroker.Calls by broker id
}

func newFakeCluster(t *testing.T, voters int) *fakeCluster {
	fc := &fakeCluster{Fake: consensustest.NewFakeCluster(voters).Replica(1), t: t}
	fc.Elect(1)
	fc.image.Store(metadata.Empty())
	fc.lastID.Store(100)
	fc.record(metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel})
	for id := range int32(voters) {
		fc.register(id+1, "a")
	}
	fc.steward = NewSteward(StewardConfig{
		ClusterID: "test", Log: fc, Images: fc, Peers: fc, Members: fc.members,
		Generation: func() (observer.Generation, bool) { return generation, true },
		Decide: func(context.Context, kmsg.Request) (kmsg.Response, error) {
			resp := kmsg.NewPtrAddRaftVoterResponse()
			controller.SetNextReplica(&resp.UnknownTags, fc.lastID.Add(1))
			return resp, nil
		},
	}, interbroker.Calls{}, discard)
	go fc.steward.Run(t.Context())
	fc.settle()
	return fc
}

func (fc *fakeCluster) settle() { time.Sleep(3*vacancyInterval + time.Millisecond) }

func (fc *fakeCluster) Current() *metadata.Image { return fc.image.Load() }

func (fc *fakeCluster) Describe() consensus.Description {
	d := fc.Fake.Describe()
	d.Limits.MaxMembers = 7
	if fc.fixed.Load() {
		d.Capabilities = nil
	}
	return d
}

func (fc *fakeCluster) ChangeMembers(ctx context.Context, g consensus.GroupID, index uint64, changes []consensus.Change) (consensus.Membership, error) {
	time.Sleep(time.Millisecond) // so that changes overlap
	if fc.switching.Load() {
		return consensus.Membership{}, consensus.ErrConfigPending
	}
	if fc.fixed.Load() {
		return consensus.Membership{}, consensus.ErrUnsupported
	}
	return fc.Fake.ChangeMembers(ctx, g, index, changes)
}

func (fc *fakeCluster) Call(ctx context.Context, broker int32, _, name string, args, result any) ([]byte, error) {
	fc.offers.Add(1)
	calls, ok := fc.observers.Load(broker)
	req, err := interbroker.SealCall(name, args)
	if !ok || err != nil {
		return nil, interbroker.ErrUnreachable
	}
	return interbroker.OpenCall(calls.(interbroker.Calls).Answer(ctx, req), result)
}

func (fc *fakeCluster) record(rec metadata.Record) {
	d := metadata.NewDelta(fc.Current())
	if err := d.ReplayAll([]metadata.Record{rec}); err != nil {
		fc.t.Fatal(err)
	}
	fc.image.Store(d.Snapshot())
}

func (fc *fakeCluster) register(id int32, rack string) {
	fc.record(metadata.RegisterBrokerRecord{ID: id, Epoch: fc.Current().NextBrokerEpoch, Replica: uint64(id), Rack: rack})
}

func (fc *fakeCluster) fence(id int32) {
	b, _ := fc.Current().Broker(id)
	fc.record(metadata.BrokerChangeRecord{ID: id, Epoch: b.Epoch, Fenced: new(true)})
}

// observe adds a running observer. unfit is why it cannot run the backend.
func (fc *fakeCluster) observe(id int32, rack string, role Role, unfit error) {
	calls := interbroker.Calls{}
	NewCandidate(CandidateConfig{
		Self: consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: fmt.Sprint("node:", id)}, Role: role,
		Check: func(context.Context, observer.Generation) error { return unfit },
	}, calls, discard)
	fc.observers.Store(id, calls)
	fc.register(id, rack)
}

func (fc *fakeCluster) members() consensus.Membership {
	members, _ := fc.Members(fc.t.Context(), consensus.Metadata)
	return members
}

func (fc *fakeCluster) change(op consensus.ChangeOp, id int32) error {
	m := consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: "given:1"}
	if op == consensus.Remove && slices.ContainsFunc(fc.members().Members, func(m consensus.Member) bool { return m.BrokerID == id }) {
		fc.fence(id) // it exits
	}
	_, err := fc.steward.ChangeMembers(fc.t.Context(), fc.members().ConfigIndex, []consensus.Change{{Op: op, Member: m}})
	return err
}

func (fc *fakeCluster) must(err error) {
	fc.t.Helper()
	if err != nil {
		fc.t.Fatal(err)
	}
}

// want checks the members' brokers. Learners are in parentheses.
func (fc *fakeCluster) want(want string) {
	fc.t.Helper()
	fc.settle()
	var got []string
	for _, m := range fc.members().Members {
		format := "%d"
		if m.Role != consensus.Voter {
			format = "(%d)"
		}
		got = append(got, fmt.Sprintf(format, m.BrokerID))
	}
	if strings.Join(got, " ") != want {
		fc.t.Errorf("got members %v, want %s", got, want)
	}
}

func (fc *fakeCluster) admit(id int32, role Role) (admitResponse, error) {
	return fc.steward.admit(fc.t.Context(), admitRequest{Cluster: "test", Broker: id, Role: role, Address: "node:1", Backend: generation.Backend})
}

func TestNodesThatJoinTogetherOnlyFillTheVacancies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fc := newFakeCluster(t, 3)
		var learners atomic.Int32
		var joins sync.WaitGroup
		for id := range int32(40) {
			joins.Go(func() {
				resp, err := fc.admit(10+id, Auto)
				if err != nil || resp.Generation != generation {
					t.Errorf("got %+v, %v", resp, err)
				}
				if !resp.Observer {
					learners.Add(1)
				}
			})
		}
		joins.Wait()
		if learners.Load() != 2 || len(fc.members().Members) != 5 {
			t.Errorf("%d nodes became learners, and the members are %v; want 2 more than 3", learners.Load(), fc.members().Members)
		}
	})
}

func TestAdmit(t *testing.T) {
	tests := []struct {
		name    string
		voters  int
		prepare func(*fakeCluster)
		node    int32
		role    Role
		code    protocol.ErrorCode
		want    string
	}{
		{name: "the fifth", voters: 4, node: 9, want: "1 2 3 4 (9)"},
		{name: "the sixth", voters: 5, node: 9, want: "1 2 3 4 5"},
		{name: "wants to observe", voters: 3, node: 9, role: Observer, want: "1 2 3"},
		{name: "wants to vote", voters: 5, node: 9, role: Voter, want: "1 2 3 4 5 (9)"},
		{name: "beyond the backend's limit", voters: 7, node: 9, role: Voter, code: protocol.InvalidRequest, want: "1 2 3 4 5 6 7"},
		{name: "old learners are no voters", voters: 5, node: 9, prepare: func(fc *fakeCluster) { fc.must(fc.change(consensus.Demote, 5)) }, want: "1 2 3 4 (5) (9)"},
		{name: "a learner that was there before this leader", voters: 5, node: 9, want: "1 2 3 4 (5)", prepare: func(fc *fakeCluster) {
			fc.must(fc.change(consensus.Demote, 5))
			fc.steward = NewSteward(fc.steward.cfg, interbroker.Calls{}, discard)
		}},
		{name: "has lost a partition's only copy", voters: 3, node: 2, code: protocol.IneligibleReplica, want: "1 2 3", prepare: func(fc *fakeCluster) {
			fc.record(metadata.TopicRecord{Name: "orders", ID: metadata.UUID{1}})
			fc.record(metadata.PartitionRecord{TopicID: metadata.UUID{1}, Replicas: []int32{2}, ISR: []int32{2}, Leader: metadata.NoLeader})
			fc.fence(2)
		}},
		{name: "is running", voters: 3, node: 2, code: protocol.DuplicateBrokerRegistration, want: "1 2 3"},
		{name: "a voter that lost its disk", voters: 5, node: 2, prepare: func(fc *fakeCluster) { fc.observe(8, "b", Auto, nil); fc.fence(2) }, want: "1 3 4 5 (2)"},
		{name: "fixed members", voters: 3, node: 9, prepare: func(fc *fakeCluster) { fc.fixed.Store(true) }, want: "1 2 3"},
		{name: "wants to vote among fixed members", voters: 3, node: 9, role: Voter, prepare: func(fc *fakeCluster) { fc.fixed.Store(true) }, code: protocol.InvalidRequest, want: "1 2 3"},
		{name: "a fixed member that lost its disk", voters: 3, node: 2, role: Voter, prepare: func(fc *fakeCluster) { fc.fixed.Store(true); fc.fence(2) }, want: "1 2 3"},
		{name: "a voter during a switch", voters: 3, node: 9, prepare: func(fc *fakeCluster) { fc.switching.Store(true) }, code: protocol.RequestTimedOut, want: "1 2 3"},
		{name: "an observer during a switch", voters: 5, node: 9, prepare: func(fc *fakeCluster) { fc.switching.Store(true) }, want: "1 2 3 4 5"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fc := newFakeCluster(t, tt.voters)
				if tt.prepare != nil {
					tt.prepare(fc)
				}
				if _, err := fc.admit(tt.node, tt.role); protocol.CodeOf(err) != tt.code {
					t.Errorf("got %v, want %s", err, tt.code)
				}
				fc.want(tt.want)
			})
		})
	}
}

func TestVacancy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fc := newFakeCluster(t, 5)
		fc.observe(10, "a", Auto, nil)
		fc.observe(11, "b", Observer, nil)
		fc.observe(12, "b", Auto, errors.New("no such plugin"))
		fc.register(13, "b") // does not answer
		fc.observe(14, "b", Auto, nil)
		fc.fence(14)
		fc.observe(15, "b", Auto, nil)
		fc.observe(16, "b", Auto, nil)
		fc.want("1 2 3 4 5")

		fc.must(fc.change(consensus.Demote, 4))
		fc.want("1 2 3 (4) 5")
		fc.must(fc.change(consensus.Promote, 4))

		fc.must(fc.change(consensus.Remove, 5))
		fc.switching.Store(true)
		fc.want("1 2 3 4")
		fc.switching.Store(false)
		fc.want("1 2 3 4 (15)")
	})
}

func TestVacancyBesideOldLearners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fc := newFakeCluster(t, 6)
		fc.must(fc.change(consensus.Demote, 6))
		fc.observe(10, "a", Auto, nil)
		fc.observe(11, "a", Auto, nil)
		fc.want("1 2 3 4 5 (6)")
		fc.must(fc.change(consensus.Remove, 5))
		fc.want("1 2 3 4 (6) (10)")
	})
}

func TestObserversByChoiceAreRarelyAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fc := newFakeCluster(t, 3)
		fc.observe(10, "a", Observer, nil)
		time.Sleep(declinedPause)
		if n := fc.offers.Load(); n != 1 {
			t.Errorf("made %d offers, want 1", n)
		}
		fc.observe(10, "a", Auto, nil) // restarted with another role
		fc.want("1 2 3 (10)")
	})
}

func TestOperatorChangesAnObserver(t *testing.T) {
	tests := []struct {
		op            consensus.ChangeOp
		node          int32
		refusal, want string
	}{
		{op: consensus.Promote, node: 10, want: "1 2 3 10"},
		{op: consensus.AddLearner, node: 10, want: "1 2 3 (10)"},
		{op: consensus.Promote, node: 11, refusal: "node 11 is down"},
		{op: consensus.Promote, node: 12, refusal: "node 12 cannot have a replica: no such plugin"},
		{op: consensus.Demote, node: 10, refusal: "node 10 is an observer"},
		{op: consensus.Remove, node: 10, refusal: "stop node 10, then run quorate broker unregister 10"},
		{op: consensus.Remove, node: 11},
	}
	for _, tt := range tests {
		synctest.Test(t, func(t *testing.T) {
			fc := newFakeCluster(t, 3)
			fc.observe(10, "a", Observer, nil)
			fc.observe(11, "a", Observer, nil)
			fc.fence(11)
			fc.observe(12, "a", Observer, errors.New("no such plugin"))
			err := fc.change(tt.op, tt.node)
			if (err == nil) != (tt.refusal == "") || err != nil && (!errors.Is(err, consensus.ErrInvalidArgument) || !strings.Contains(err.Error(), tt.refusal)) {
				t.Errorf("change %d of node %d: got %v, want %q", tt.op, tt.node, err, tt.refusal)
			}
			fc.want(cmp.Or(tt.want, "1 2 3"))
		})
	}
}

func TestCandidate(t *testing.T) {
	self := consensus.Member{ReplicaID: 9, BrokerID: 4}
	tests := []struct {
		name   string
		listed consensus.Member
		offer  purpose
		starts int
		role   Role
		err    error
	}{
		{name: "after a restart", listed: consensus.Member{ReplicaID: 9, BrokerID: 4, Role: consensus.LearnerMember}, starts: 3, role: Auto},
		{name: "added as a learner", listed: consensus.Member{ReplicaID: 9, BrokerID: 4, Role: consensus.LearnerMember}, offer: asLearner, starts: 3, role: Observer},
		{name: "an old copy of a voter", listed: consensus.Member{ReplicaID: 9, BrokerID: 4, Role: consensus.Voter}, err: ErrStaleObserver},
		{name: "another node's replica", listed: consensus.Member{ReplicaID: 9, BrokerID: 5, Role: consensus.LearnerMember}, err: context.DeadlineExceeded},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				starts := 0
				c := NewCandidate(CandidateConfig{
					Self: self, Role: Auto,
					View: func() (observer.View, <-chan struct{}) {
						return observer.View{Members: append(voters(1), tt.listed), Generation: generation}, nil
					},
					Check: func(context.Context, observer.Generation) error { return nil },
					Start: func(_ context.Context, g observer.Generation) error {
						starts++
						if starts < 3 || g != generation {
							return errors.New("the port is in use")
						}
						return nil
					},
				}, interbroker.Calls{}, discard)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if tt.offer != "" {
					if _, err := c.handleOffer(ctx, offerRequest{Replica: 9, Purpose: tt.offer}); err != nil {
						t.Fatal(err)
					}
				}
				role, err := c.Await(ctx)
				if role != tt.role || !errors.Is(err, tt.err) || starts != tt.starts {
					t.Errorf("got %q, %v after %d starts, want %q, %v after %d", role, err, starts, tt.role, tt.err, tt.starts)
				}
				if _, again := c.handleOffer(ctx, offerRequest{Replica: 9}); (again != nil) != (err == nil) {
					t.Errorf("a later offer: got %v", again)
				}
			})
		})
	}
}

func TestFounders(t *testing.T) {
	peers := map[int32]string{}
	for id := int32(20); len(peers) < 12; id-- {
		peers[id] = "node:1"
		want := len(peers)
		if want > 7 {
			want = 5
		}
		if got := Founders(peers); len(got) != want || got[0] != id || !slices.IsSorted(got) {
			t.Errorf("%d peers from %d: got %v, want the lowest %d", len(peers), id, got, want)
		}
	}
}

func TestOperatorKeepsTheFileThatUpholdsARetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fc := newFakeCluster(t, 3)
		for id, file := range map[int32]metadata.Static{1: {}, 2: {}, 3: {"log.retention.ms": "-1"}} {
			fc.record(metadata.FileRecord(id, metadata.UUID{}, file))
		}
		fc.fence(3)
		remove := func() error {
			change := consensus.Change{Op: consensus.Remove, Member: consensus.Member{ReplicaID: 3}}
			_, err := fc.steward.OperatedLog().ChangeMembers(t.Context(), consensus.Metadata, fc.members().ConfigIndex, []consensus.Change{change})
			return err
		}
		if err := remove(); !errors.Is(err, consensus.ErrInvalidArgument) || !strings.Contains(err.Error(), "log.retention.ms from -1") {
			t.Errorf("got %v, want a refusal", err)
		}
		fc.want("1 2 3")
		fc.record(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.retention.ms", Value: new("-1")})
		fc.must(remove())
		fc.want("1 2")
	})
}
