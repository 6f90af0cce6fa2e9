package backendswitch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// wishing returns three running members of generation 0 on backend "old" that all wish "new".
func wishing(t *testing.T) *situation {
	s := &situation{
		cfg:     Config{PrepareTimeout: 20 * time.Second, FreezeTimeout: 5 * time.Second, RetryPause: 5 * time.Second},
		current: Generation{Backend: "old"}, reports: map[int32]report{}, silent: func(int32) bool { return false },
	}
	records := []metadata.Record{metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel}}
	for id := int32(1); id <= 3; id++ {
		records = append(records, metadata.RegisterBrokerRecord{ID: id, Epoch: int64(id), Replica: uint64(id)})
		s.members.Members = append(s.members.Members, consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: "old", Role: consensus.Voter})
		s.reports[id] = report{Replica: uint64(id), Wish: Wish{Backend: "new", Address: "new"}}
	}
	s.img = apply(t, metadata.Empty(), records...)
	return s
}

func apply(t *testing.T, img *metadata.Image, records ...metadata.Record) *metadata.Image {
	t.Helper()
	d := metadata.NewDelta(img)
	if err := d.ReplayAll(records); err != nil {
		t.Fatal(err)
	}
	return d.Snapshot()
}

// change edits the reports of some members.
func (s *situation) change(edit func(*report), ids ...int32) {
	for _, id := range ids {
		r := s.reports[id]
		edit(&r)
		s.reports[id] = r
	}
}

// step requires the next decision to be a step, and records it.
func (s *situation) step(t *testing.T, want string) {
	t.Helper()
	next, status := s.decide()
	if next == nil || stepThatRecords(*next) != want {
		t.Fatalf("got %+v with %+v, want the step %s", next, status, want)
	}
	s.img, s.elapsed = apply(t, s.img, metadata.SwitchRecord{Switch: *next}), 0
}

// waits requires the next decision to wait for some nodes.
func (s *situation) waits(t *testing.T, step string, nodes ...int32) Status {
	t.Helper()
	next, status := s.decide()
	if next != nil || status.Step != step || !slices.Equal(status.WaitingFor, nodes) {
		t.Fatalf("got %+v with %+v, want to wait for %v in step %q", next, status, nodes, step)
	}
	return status
}

func probed(r *report) { r.Attempt, r.Probed = 1, true }

func TestEveryStepWaitsForEveryMember(t *testing.T) {
	s := wishing(t)
	s.step(t, StepPrepare)
	if address := s.img.Switch.Members[0].Address; address != "new" {
		t.Errorf("the new log's first member is at %q, want its wish's address", address)
	}
	s.change(probed, 1, 2)
	s.change(func(r *report) { r.Attempt, r.Probed = 7, true }, 3)
	s.waits(t, StepPrepare, 3)
	s.change(probed, 3)
	s.members.Pending = true
	s.waits(t, StepPrepare)
	s.members.Pending = false
	s.step(t, StepFreeze)
	s.change(func(r *report) { r.Copied = true }, 1, 3)
	s.waits(t, StepCopy, 2)
	s.change(func(r *report) { r.Copied = true }, 2)
	s.step(t, StepHandOver)

	begun := s.img.Switch
	begun.Step, begun.Generation = metadata.Begun, 1
	s.img, s.current, s.elapsed = apply(t, s.img, metadata.SwitchRecord{Switch: begun}), Generation{Number: 1, Backend: "new"}, time.Hour
	s.change(func(r *report) { *r = report{Replica: r.Replica, Generation: 1} }, 1, 2)
	s.waits(t, StepRetire, 3)
	s.members.Members[2].ReplicaID = 4 // node 3 has a new disk
	s.step(t, StepRetire)
	if status := s.waits(t, ""); status.To != "" || len(status.Wishes) > 0 {
		t.Errorf("after the switch: %+v, want nothing", status)
	}
}

func TestObstacles(t *testing.T) {
	for _, c := range []struct {
		want  string
		nodes []int32
		spoil func(*situation)
	}{
		{"set consensus/backend on nodes 2, 3", []int32{2, 3}, func(s *situation) { delete(s.reports, 2); delete(s.reports, 3) }},
		{"different backends (new, third)", nil, func(s *situation) { s.change(func(r *report) { r.Wish.Backend = "third" }, 2) }},
		{"checking new on node 2", []int32{2}, func(s *situation) { s.change(func(r *report) { r.Wish.Problem = NotChecked }, 2) }},
		{"node 2 cannot run new: no such file", []int32{2}, func(s *situation) { s.change(func(r *report) { r.Wish.Problem = "no such file" }, 2) }},
		{"start node 3", []int32{3}, func(s *situation) { s.silent = func(id int32) bool { return id == 3 } }},
		{"start node 1", []int32{1}, func(s *situation) {
			s.members.Members = append(s.members.Members, consensus.Member{ReplicaID: 9, BrokerID: 1, Role: consensus.Voter})
		}},
		{"has 3 members, but new supports at most 1", nil, func(s *situation) { s.change(func(r *report) { r.Wish.MaxMembers = 1 }, 3) }},
		{"does not support learners", []int32{3}, func(s *situation) { s.members.Members[2].Role = consensus.LearnerMember }},
		{"are being changed", nil, func(s *situation) { s.members.Pending = true }},
	} {
		t.Run(c.want, func(t *testing.T) {
			s := wishing(t)
			c.spoil(s)
			if status := s.waits(t, "", c.nodes...); !strings.Contains(status.Blocked, c.want) || status.Checking != strings.HasPrefix(c.want, "checking") {
				t.Errorf("blocked by %q", status.Blocked)
			}
		})
	}
}

func TestGivingUp(t *testing.T) {
	for want, spoil := range map[string]func(*situation){
		"new on node 2: it crashed":   func(s *situation) { s.change(func(r *report) { r.Problem = "it crashed" }, 2) },
		"node 3 stopped":              func(s *situation) { s.silent = func(id int32) bool { return id == 3 } },
		"node 1 is no longer":         func(s *situation) { s.change(func(r *report) { r.Wish = Wish{} }, 1) },
		"the members of the metadata": func(s *situation) { s.members.Members[0].Role = consensus.LearnerMember },
		"within 5s on nodes 1, 2, 3":  func(s *situation) { s.elapsed = 5 * time.Second },
	} {
		t.Run(want, func(t *testing.T) {
			s := wishing(t)
			s.step(t, StepPrepare)
			s.change(probed, 1, 2, 3)
			s.step(t, StepFreeze)
			spoil(s)
			s.step(t, stepAbort)
			if reason := s.img.Switch.GivenUp; !strings.Contains(reason, want) {
				t.Errorf("given up because %q", reason)
			}
		})
	}
}

func TestAttemptsPause(t *testing.T) {
	s := wishing(t)
	s.step(t, StepPrepare)
	for _, seconds := range []int{5, 10, 20, 40, 80, 160, 300, 300} {
		s.elapsed = s.cfg.PrepareTimeout
		s.step(t, stepAbort)
		s.elapsed = time.Duration(seconds)*time.Second - 1
		if status := s.waits(t, ""); !strings.Contains(status.GivenUp, "did not elect a leader") {
			t.Fatalf("during the pause: %+v, want the reason", status)
		}
		s.elapsed++
		s.step(t, StepPrepare)
	}
	s.elapsed = s.cfg.PrepareTimeout
	s.step(t, stepAbort)
	s.change(func(r *report) { r.Wish.Serial++ }, 2)
	s.step(t, StepPrepare)
	if s.img.Switch.Highest != 10 || s.img.Switch.Failures != 0 {
		t.Errorf("after a reload: %+v, want the tenth generation and no failures", s.img.Switch)
	}
}

// A backend with fixed members cannot remove a replica that is gone, so a switch must not wait for it.
func TestSwitchFromFixedMembers(t *testing.T) {
	for name, loss := range map[string]metadata.Record{
		"a new disk":   metadata.RegisterBrokerRecord{ID: 3, Epoch: 4, Replica: 4},
		"unregistered": metadata.UnregisterBrokerRecord{ID: 3, Epoch: 3},
	} {
		t.Run(name, func(t *testing.T) {
			s := wishing(t)
			delete(s.reports, 3)
			s.fixed, s.silent = true, func(id int32) bool { return id == 3 }
			if status := s.waits(t, "", 3); !strings.Contains(status.Blocked, "quorate broker unregister") {
				t.Errorf("a member that is only down blocks with %q, want the way out", status.Blocked)
			}
			s.fixed, s.img = false, apply(t, s.img, loss)
			s.waits(t, "", 3) // this backend can remove it

			s.fixed = true
			s.step(t, StepPrepare)
			if members := s.img.Switch.Members; len(members) != 2 || includes(members, 3) {
				t.Errorf("the new log's members are %v, want replicas 1 and 2", members)
			}
			s.change(probed, 1)
			s.waits(t, StepPrepare, 2)
			s.img = apply(t, s.img, metadata.RegisterBrokerRecord{ID: 2, Epoch: 5, Replica: 5})
			s.step(t, stepAbort)
		})
	}
}

func TestSwitchFromFixedMembersKeepsAMajority(t *testing.T) {
	s := wishing(t)
	s.fixed = true
	for _, id := range []int32{2, 3} {
		delete(s.reports, id)
		s.img = apply(t, s.img, metadata.UnregisterBrokerRecord{ID: id, Epoch: int64(id)})
	}
	s.waits(t, "", 2, 3)
}

func TestOnlyAFailureCausesAPause(t *testing.T) {
	s := wishing(t)
	next, _ := s.decide()
	s.img = apply(t, s.img, metadata.SwitchRecord{Highest: 1, Wishes: next.Wishes})
	s.step(t, StepPrepare)
}
