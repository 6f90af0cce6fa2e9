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

// led is a cluster as its leader's Steward sees it.
type led struct {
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

func newLed(t *testing.T, voters int) *led {
	l := &led{Fake: consensustest.NewFakeCluster(voters).Replica(1), t: t}
	l.Elect(1)
	l.image.Store(metadata.Empty())
	l.lastID.Store(100)
	l.record(metadata.FeatureLevelRecord{Level: metadata.ObserversLevel})
	for id := range int32(voters) {
		l.register(id+1, "a")
	}
	l.steward = NewSteward(StewardConfig{
		ClusterID: "test", Log: l, Images: l, Peers: l, Members: l.members,
		Generation: func() (observer.Generation, bool) { return generation, true },
		Decide: func(context.Context, kmsg.Request) (kmsg.Response, error) {
			resp := kmsg.NewPtrAddRaftVoterResponse()
			controller.SetNextReplica(&resp.UnknownTags, l.lastID.Add(1))
			return resp, nil
		},
	}, interbroker.Calls{}, discard)
	go l.steward.Run(t.Context())
	l.settle()
	return l
}

func (l *led) settle() { time.Sleep(3*vacancyInterval + time.Millisecond) }

func (l *led) Current() *metadata.Image { return l.image.Load() }

func (l *led) Describe() consensus.Description {
	d := l.Fake.Describe()
	d.Limits.MaxMembers = 7
	if l.fixed.Load() {
		d.Capabilities = nil
	}
	return d
}

func (l *led) ChangeMembers(ctx context.Context, g consensus.GroupID, index uint64, changes []consensus.Change) (consensus.Membership, error) {
	time.Sleep(time.Millisecond) // so that changes overlap
	if l.switching.Load() {
		return consensus.Membership{}, consensus.ErrConfigPending
	}
	if l.fixed.Load() {
		return consensus.Membership{}, consensus.ErrUnsupported
	}
	return l.Fake.ChangeMembers(ctx, g, index, changes)
}

func (l *led) Call(ctx context.Context, broker int32, _, name string, args, result any) ([]byte, error) {
	l.offers.Add(1)
	calls, ok := l.observers.Load(broker)
	req, err := interbroker.SealCall(name, args)
	if !ok || err != nil {
		return nil, interbroker.ErrUnreachable
	}
	return interbroker.OpenCall(calls.(interbroker.Calls).Answer(ctx, req), result)
}

func (l *led) record(rec metadata.Record) {
	d := metadata.NewDelta(l.Current())
	if err := d.ReplayAll([]metadata.Record{rec}); err != nil {
		l.t.Fatal(err)
	}
	l.image.Store(d.Snapshot())
}

func (l *led) register(id int32, rack string) {
	l.record(metadata.RegisterBrokerRecord{ID: id, Epoch: l.Current().NextBrokerEpoch, Replica: uint64(id), Rack: rack})
}

func (l *led) fence(id int32) {
	b, _ := l.Current().Broker(id)
	l.record(metadata.BrokerChangeRecord{ID: id, Epoch: b.Epoch, Fenced: new(true)})
}

// observe adds a running observer. unfit is why it cannot run the backend.
func (l *led) observe(id int32, rack string, role Role, unfit error) {
	calls := interbroker.Calls{}
	NewCandidate(CandidateConfig{
		Self: consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: fmt.Sprint("node:", id)}, Role: role,
		Check: func(context.Context, observer.Generation) error { return unfit },
	}, calls, discard)
	l.observers.Store(id, calls)
	l.register(id, rack)
}

func (l *led) members() consensus.Membership {
	members, _ := l.Members(l.t.Context(), consensus.Metadata)
	return members
}

func (l *led) change(op consensus.ChangeOp, id int32) error {
	m := consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: "given:1"}
	if op == consensus.Remove && slices.ContainsFunc(l.members().Members, func(m consensus.Member) bool { return m.BrokerID == id }) {
		l.fence(id) // it exits
	}
	_, err := l.steward.ChangeMembers(l.t.Context(), l.members().ConfigIndex, []consensus.Change{{Op: op, Member: m}})
	return err
}

func (l *led) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// want checks the members' brokers. Learners are in parentheses.
func (l *led) want(want string) {
	l.t.Helper()
	l.settle()
	var got []string
	for _, m := range l.members().Members {
		format := "%d"
		if m.Role != consensus.Voter {
			format = "(%d)"
		}
		got = append(got, fmt.Sprintf(format, m.BrokerID))
	}
	if strings.Join(got, " ") != want {
		l.t.Errorf("got members %v, want %s", got, want)
	}
}

func (l *led) admit(id int32, role Role) (admitResponse, error) {
	return l.steward.admit(l.t.Context(), admitRequest{Cluster: "test", Broker: id, Role: role, Address: "node:1", Backend: generation.Backend})
}

func TestNodesThatJoinTogetherOnlyFillTheVacancies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLed(t, 3)
		var learners atomic.Int32
		var joins sync.WaitGroup
		for id := range int32(40) {
			joins.Go(func() {
				resp, err := l.admit(10+id, Auto)
				if err != nil || resp.Generation != generation {
					t.Errorf("got %+v, %v", resp, err)
				}
				if !resp.Observer {
					learners.Add(1)
				}
			})
		}
		joins.Wait()
		if learners.Load() != 2 || len(l.members().Members) != 5 {
			t.Errorf("%d nodes became learners, and the members are %v; want 2 more than 3", learners.Load(), l.members().Members)
		}
	})
}

func TestAdmit(t *testing.T) {
	tests := []struct {
		name    string
		voters  int
		prepare func(*led)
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
		{name: "old learners are no voters", voters: 5, node: 9, prepare: func(l *led) { l.must(l.change(consensus.Demote, 5)) }, want: "1 2 3 4 (5) (9)"},
		{name: "a learner that was there before this leader", voters: 5, node: 9, want: "1 2 3 4 (5)", prepare: func(l *led) {
			l.must(l.change(consensus.Demote, 5))
			l.steward = NewSteward(l.steward.cfg, interbroker.Calls{}, discard)
		}},
		{name: "has lost a partition's only copy", voters: 3, node: 2, code: protocol.IneligibleReplica, want: "1 2 3", prepare: func(l *led) {
			l.record(metadata.TopicRecord{Name: "orders", ID: metadata.UUID{1}})
			l.record(metadata.PartitionRecord{TopicID: metadata.UUID{1}, Replicas: []int32{2}, ISR: []int32{2}, Leader: metadata.NoLeader})
			l.fence(2)
		}},
		{name: "is running", voters: 3, node: 2, code: protocol.DuplicateBrokerRegistration, want: "1 2 3"},
		{name: "a voter that lost its disk", voters: 5, node: 2, prepare: func(l *led) { l.observe(8, "b", Auto, nil); l.fence(2) }, want: "1 3 4 5 (2)"},
		{name: "fixed members", voters: 3, node: 9, prepare: func(l *led) { l.fixed.Store(true) }, want: "1 2 3"},
		{name: "wants to vote among fixed members", voters: 3, node: 9, role: Voter, prepare: func(l *led) { l.fixed.Store(true) }, code: protocol.InvalidRequest, want: "1 2 3"},
		{name: "a fixed member that lost its disk", voters: 3, node: 2, role: Voter, prepare: func(l *led) { l.fixed.Store(true); l.fence(2) }, want: "1 2 3"},
		{name: "a voter during a switch", voters: 3, node: 9, prepare: func(l *led) { l.switching.Store(true) }, code: protocol.RequestTimedOut, want: "1 2 3"},
		{name: "an observer during a switch", voters: 5, node: 9, prepare: func(l *led) { l.switching.Store(true) }, want: "1 2 3 4 5"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLed(t, tt.voters)
				if tt.prepare != nil {
					tt.prepare(l)
				}
				if _, err := l.admit(tt.node, tt.role); protocol.CodeOf(err) != tt.code {
					t.Errorf("got %v, want %s", err, tt.code)
				}
				l.want(tt.want)
			})
		})
	}
}

func TestVacancy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLed(t, 5)
		l.observe(10, "a", Auto, nil)
		l.observe(11, "b", Observer, nil)
		l.observe(12, "b", Auto, errors.New("no such plugin"))
		l.register(13, "b") // does not answer
		l.observe(14, "b", Auto, nil)
		l.fence(14)
		l.observe(15, "b", Auto, nil)
		l.observe(16, "b", Auto, nil)
		l.want("1 2 3 4 5")

		l.must(l.change(consensus.Demote, 4))
		l.want("1 2 3 (4) 5")
		l.must(l.change(consensus.Promote, 4))

		l.must(l.change(consensus.Remove, 5))
		l.switching.Store(true)
		l.want("1 2 3 4")
		l.switching.Store(false)
		l.want("1 2 3 4 (15)")
	})
}

func TestVacancyBesideOldLearners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLed(t, 6)
		l.must(l.change(consensus.Demote, 6))
		l.observe(10, "a", Auto, nil)
		l.observe(11, "a", Auto, nil)
		l.want("1 2 3 4 5 (6)")
		l.must(l.change(consensus.Remove, 5))
		l.want("1 2 3 4 (6) (10)")
	})
}

func TestObserversByChoiceAreRarelyAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLed(t, 3)
		l.observe(10, "a", Observer, nil)
		time.Sleep(declinedPause)
		if n := l.offers.Load(); n != 1 {
			t.Errorf("made %d offers, want 1", n)
		}
		l.observe(10, "a", Auto, nil) // restarted with another role
		l.want("1 2 3 (10)")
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
			l := newLed(t, 3)
			l.observe(10, "a", Observer, nil)
			l.observe(11, "a", Observer, nil)
			l.fence(11)
			l.observe(12, "a", Observer, errors.New("no such plugin"))
			err := l.change(tt.op, tt.node)
			if (err == nil) != (tt.refusal == "") || err != nil && (!errors.Is(err, consensus.ErrInvalidArgument) || !strings.Contains(err.Error(), tt.refusal)) {
				t.Errorf("change %d of node %d: got %v, want %q", tt.op, tt.node, err, tt.refusal)
			}
			l.want(cmp.Or(tt.want, "1 2 3"))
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
					if _, err := c.offered(ctx, offerRequest{Replica: 9, Purpose: tt.offer}); err != nil {
						t.Fatal(err)
					}
				}
				role, err := c.Await(ctx)
				if role != tt.role || !errors.Is(err, tt.err) || starts != tt.starts {
					t.Errorf("got %q, %v after %d starts, want %q, %v after %d", role, err, starts, tt.role, tt.err, tt.starts)
				}
				if _, again := c.offered(ctx, offerRequest{Replica: 9}); (again != nil) != (err == nil) {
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
