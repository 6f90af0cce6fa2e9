package tiering

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/test/must"
)

func TestRoleOf(t *testing.T) {
	self := ownershipMark{era: 1, broker: 1, epoch: 5, process: 5, place: 1}
	for name, tt := range map[string]struct {
		mark      ownershipMark
		continues bool
		want      role
	}{
		"a new era, or an upgrade":         {ownershipMark{era: 2, role: contested}, true, owner},
		"a copy of an earlier version":     {ownershipMark{}, false, guest},
		"the same copy after a restart":    {ownershipMark{1, guest, 1, 4, 4, 1, 0, 0}, true, guest},
		"the upgrade of its original":      {ownershipMark{1, guest, 1, 9, 9, 2, 0, 0}, true, owner},
		"a restart":                        {ownershipMark{1, owner, 1, 4, 4, 1, 0, 0}, false, owner},
		"its own mark":                     {ownershipMark{1, owner, 1, 5, 5, 1, 0, 0}, false, owner},
		"another address or directory":     {ownershipMark{1, owner, 1, 4, 4, 2, 0, 0}, true, guest},
		"a new broker":                     {ownershipMark{1, owner, 2, 4, 4, 1, 0, 0}, false, guest},
		"a clone that started too":         {ownershipMark{1, owner, 1, 5, 6, 1, 0, 0}, true, contested},
		"a clone that started later":       {ownershipMark{1, owner, 1, 6, 6, 1, 0, 0}, true, contested},
		"another broker has found a clone": {ownershipMark{1, contested, 2, 4, 4, 2, 0, 0}, true, contested},
	} {
		if got := roleOf(self, []listedMark{{ownershipMark: tt.mark}}, tt.continues); got != tt.want {
			t.Errorf("%s: got role %d, want %d", name, got, tt.want)
		}
	}
}

// An image is current before OnImage has noted that its era began here.
func TestANewEraIsNotTakenForACopy(t *testing.T) {
	run(t, "", func(r *rig) {
		const era = firstEra + 1
		o, old := r.service.shared.ownership, r.apply(metadata.TierEraRecord{Era: era})
		o.step(r.t.Context())
		r.service.OnImage(old, r.Current())
		o.step(r.t.Context())
		if got, role := r.Current().TierEra(), o.claimTo(era).role; got != era || role != owner {
			r.t.Errorf("got era %x and role %d, want the owner of %x", got, role, era)
		}
	})
}

func TestSuccessorDeletes(t *testing.T) {
	for name, tt := range map[string]struct {
		host                  string
		directory             uint64
		originalRuns, allowed bool
		left                  int
	}{
		"a restart":                   {"", 0, false, false, 0},
		"another address":             {"staging", 0, false, false, 2},
		"another directory":           {"", 1, false, false, 2},
		"a clone of the machine":      {"", 0, true, false, 2},
		"a move, with the permission": {"new", 0, false, true, 0},
		"a copy, with the permission": {"staging", 0, true, true, 2},
	} {
		for _, deletion := range []string{"records", "topic"} {
			run(t, name+"/"+deletion, func(original *rig) {
				ctx := original.t.Context()
				original.write(".....")
				original.settle()
				r := &rig{t: original.t, store: original.store, policy: original.policy}
				r.image.Store(original.Current())
				r.emptyLog()
				r.write(".....")
				r.start()
				r.service.shared.Directory.ID = tt.directory
				r.commit(metadata.RegisterBrokerRecord{ID: 1, Epoch: 2, Incarnation: metadata.UUID{2}, Cluster: metadata.Endpoint{Host: tt.host}})
				p := &purger{shared: r.service.shared}
				pass := func(step func()) {
					for range 40 {
						time.Sleep(maxMarkPeriod)
						r.service.shared.ownership.step(ctx)
						if tt.originalRuns {
							original.service.shared.ownership.step(ctx)
						}
						step()
					}
				}
				pass(func() {})
				r.write("....")
				r.settle()
				if tt.allowed {
					r.permit(r.service.shared.rightsIn(r.Current()).permission())
				}
				if deletion == "topic" {
					r.commit(metadata.RemoveTopicRecord{ID: testKey.Topic})
					pass(func() { p.step(ctx) })
				} else {
					must.NoError(r.t, r.task.RaiseStart(ctx, 9))
					pass(r.settle)
				}
				if got := r.objects(); len(got) != tt.left {
					r.t.Errorf("got %v, want %d objects", got, tt.left)
				}
			})
		}
	}
}

func (r *rig) permit(value string) {
	r.commit(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: settings.DeleteInherited, Value: &value})
}

// restartOn starts the broker again, on the directory with an id.
func (r *rig) restartOn(directory uint64) {
	epoch := r.Current().NextBrokerEpoch
	r.start()
	r.service.shared.Directory.ID = directory
	r.commit(metadata.RegisterBrokerRecord{ID: 1, Epoch: epoch, Incarnation: metadata.UUID{byte(epoch)}})
	r.settle()
}

// Earlier releases kept their marks among the objects that identify the store.
func TestMarksOfEarlierReleasesAreRead(t *testing.T) {
	for name, tt := range map[string]struct {
		directory uint64 // of the next start; 0 is the original's
		kept      bool
	}{
		"a restart": {0, false},
		"a copy":    {1, true},
	} {
		run(t, name, func(r *rig) {
			r.write("....")
			r.sweep()
			ctx := r.t.Context()
			marks, err := r.service.shared.listMarks(ctx)
			must.NoError(r.t, err)
			for _, m := range marks {
				must.NoError(r.t, r.store.Put(ctx, "id/z"+m.name(), strings.NewReader("a mark")))
				must.NoError(r.t, r.store.Delete(ctx, m.object))
			}
			r.restartOn(tt.directory)
			must.NoError(r.t, r.task.RaiseStart(ctx, 4))
			r.sweep()
			if got := r.objects(); (len(got) == 2) != tt.kept {
				r.t.Errorf("got the objects %v; want them kept: %t", got, tt.kept)
			}
			left := 1 // the origin mark, which keeps its time
			if tt.kept {
				left = len(marks)
			}
			if old := r.store.Objects("id/z"); len(old) != left {
				r.t.Errorf("got the old marks %v, want %d: only their owner replaces them", old, left)
			}
		})
	}
}

// A broker was a guest until its peers answered.
func TestVouchedBrokerIsNoCopy(t *testing.T) {
	run(t, "vouched for", func(r *rig) {
		r.write("....")
		r.sweep()
		o := r.service.shared.ownership
		before, waiting := len(r.store.Objects("")), o.claimTo(firstEra).ownershipMark
		waiting.role = guest
		must.NoError(r.t, o.write(r.t.Context(), waiting, nil))
		must.NoError(r.t, r.task.RaiseStart(r.t.Context(), 4))
		r.sweep()
		if got := r.store.Objects(""); len(got) != before-2 {
			r.t.Errorf("got %v, want only the owner's marks", got)
		}
	})
}

// An earlier version leaves no marks, so only its uploads can reveal a copy.
func TestFirstStartAfterAnUpgrade(t *testing.T) {
	for name, tt := range map[string]struct {
		later              string
		newFiles, keepsEra bool
	}{
		"an upgrade":           {"", false, true},
		"an unrecorded upload": {"..", false, true},
		"the original ran on":  {"....", false, false},
		"a copy of the files":  {"", true, false},
	} {
		run(t, name, func(r *rig) {
			created := time.Now()
			r.write("...")
			r.settle()
			copied := r.Current()
			r.write(tt.later)
			r.settle()
			r.loseMarks()
			r.image.Store(copied)
			r.start()
			if tt.newFiles {
				created = time.Now()
			}
			r.service.shared.Directory.Created = created
			r.commit(metadata.RegisterBrokerRecord{ID: 1, Epoch: 2, Incarnation: metadata.UUID{2}})
			r.settle()
			if era := r.Current().TierEra(); (era == firstEra) != tt.keepsEra {
				r.t.Errorf("got era %x", era)
			}
		})
	}
}

func (r *rig) loseMarks() {
	for _, o := range r.store.Objects(marksFolder) {
		must.NoError(r.t, r.store.Delete(r.t.Context(), o.Name))
	}
}

// Production has moved and uploads nothing, and its old nodes serve as staging.
func TestOldNodesKeepWhatTheirSuccessorInherited(t *testing.T) {
	for name, successor := range map[string]ownershipMark{"a new era": {era: 7, role: owner}, "a guest": {era: firstEra, role: guest, place: 1}} {
		for _, deletion := range []string{"records", "topic"} {
			run(t, name+"/"+deletion, func(r *rig) {
				ctx, o, p := r.t.Context(), r.service.shared.ownership, &purger{shared: r.service.shared}
				successor.period, successor.cluster = maxMarkPeriod, hashOf(r.Current().ClusterID)
				step := r.settle
				pass := func(runs bool, want int) {
					for range 40 {
						if runs {
							marks, err := o.listMarks(ctx)
							must.NoError(r.t, err)
							must.NoError(r.t, o.write(ctx, successor, marks))
						}
						time.Sleep(maxMarkPeriod)
						o.step(ctx)
						step()
					}
					if got := r.objects(); len(got) != want {
						r.t.Fatalf("got %v, want %d objects", got, want)
					}
				}
				r.write("....")
				pass(false, 2)
				r.permit(r.service.shared.rightsIn(r.Current()).permission()) // it does not cover a later copy
				r.write("....")
				pass(true, 4)
				if deletion == "topic" {
					r.commit(metadata.RemoveTopicRecord{ID: testKey.Topic})
					step = func() { p.step(ctx) }
				} else {
					must.NoError(r.t, r.task.RaiseStart(ctx, 8))
				}
				pass(true, 2)
				pass(false, 2)
				r.permit(r.service.Withheld())
				pass(false, 0)
			})
		}
	}
}

// A mark counts for three of its periods and the time of a restart, which here is four minutes in all.
func TestWhichNeighboursAreRunning(t *testing.T) {
	self, now := ownershipMark{era: 1, role: owner, cluster: 1}, time.Now()
	for name, tt := range map[string]struct {
		mark ownershipMark
		age  time.Duration
		want neighbours
	}{
		"a broker of this cluster": {ownershipMark{era: 1, role: owner, cluster: 1}, 0, neighbours{}},
		"a guest":                  {ownershipMark{era: 1, role: guest, cluster: 1}, 0, neighbours{kin: true}},
		"another cluster":          {ownershipMark{era: 2, role: owner, cluster: 2}, 0, neighbours{others: []int64{2}}},
		"a restarting copy":        {ownershipMark{era: 2, role: owner, cluster: 1}, 4*time.Minute - 1, neighbours{others: []int64{2}, kin: true}},
		"a stopped copy":           {ownershipMark{era: 2, role: owner, cluster: 1}, 4 * time.Minute, neighbours{}},
	} {
		tt.mark.broker, tt.mark.period = 2, time.Minute
		got := neighboursOf(self, []listedMark{{self, "", now}, {tt.mark, "", now.Add(-tt.age)}}, time.Minute)
		if !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

// Some stores have timestamps in whole seconds, so a tie is likely.
func TestChunkAsOldAsACopyIsShared(t *testing.T) {
	may := rights{sharedUntil: 10}
	for written, want := range map[int64]bool{9: true, 10: true, 11: false} {
		if got := may.isShared(listed{object: objectstore.Object{Modified: time.Unix(0, written)}}); got != want {
			t.Errorf("written at %d: got %t, want %t", written, got, want)
		}
	}
}

func TestWhichEarlierMarksAreDeleted(t *testing.T) {
	for name, tt := range map[string]struct {
		self, old role
		oldPlace  uint64
		want      bool
	}{
		"a guest's own":                 {guest, guest, 0, true},
		"another copy's, by a guest":    {guest, guest, 1, false},
		"the original's, by a guest":    {guest, owner, 1, false},
		"the original's, by a clone":    {contested, owner, 0, false},
		"an owner's from before a move": {owner, owner, 1, true},
		"a copy's, by the owner":        {owner, guest, 1, false},
	} {
		self := ownershipMark{role: tt.self, epoch: 2}
		if got := self.supersedes(ownershipMark{role: tt.old, epoch: 1, place: tt.oldPlace}); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

func TestNewDirectoryNeedsAPeerToDelete(t *testing.T) {
	for name, tt := range map[string]struct {
		answer         func(any) ([]byte, error)
		fenced, newEra bool
		left           int
	}{
		"the peer is an owner":         {answer: answerWith(true)},
		"the peer is a starting owner": {answer: answerWith(true), fenced: true},
		"the peer is a copy too":       {answer: answerWith(false), newEra: true, left: 2},
		"the peer is silent":           {left: 2},
		"the peer stays down":          {fenced: true, newEra: true, left: 2},
	} {
		run(t, name, func(r *rig) {
			r.upload("....")
			r.commit(metadata.RegisterBrokerRecord{ID: 2, Epoch: 2, Incarnation: metadata.UUID{9}, Fenced: tt.fenced})
			r.restartOn(1)
			if _, err := r.service.shared.ownership.uploadEra(r.Current()); !strings.Contains(fmt.Sprint(err), "ask broker 2") {
				r.t.Errorf("got %v for an upload before the peer has answered", err)
			}
			r.answer = tt.answer
			r.settle()
			must.NoError(r.t, r.task.RaiseStart(r.t.Context(), 4))
			r.sweep()
			if left, era := len(r.objects()), r.Current().TierEra(); left != tt.left || (era != firstEra) != tt.newEra {
				r.t.Errorf("%d objects are left in era %x, want %d", left, era, tt.left)
			}
		})
	}
}

// The original keeps the chunks that are older than a copy's origin mark.
func TestOnlyAGuestRenewsItsOrigin(t *testing.T) {
	for name, tt := range map[string]struct {
		role   role
		writes int64
	}{"an owner": {owner, 1}, "a guest": {guest, 2}} {
		run(t, name, func(r *rig) {
			self := ownershipMark{era: firstEra, role: tt.role}
			must.NoError(r.t, r.service.shared.ownership.write(r.t.Context(), self, []listedMark{{ownershipMark: self.origin()}}))
			if got := r.store.writes.Load(); got != tt.writes {
				r.t.Errorf("a new process writes %d marks, want %d", got, tt.writes)
			}
		})
	}
}

func TestEveryFolderIsSearchedForSignsOfACopy(t *testing.T) {
	run(t, "two partitions without any", func(r *rig) {
		r.upload("..")
		r.commit(metadata.PartitionRecord{TopicID: testKey.Topic, Partition: 1, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
			metadata.TierRecord{Topic: testKey.Topic, Partition: 1, Tier: *r.pointer()})
		must.NoError(r.t, r.store.Put(r.t.Context(), remotelog.Folder(testKey.Topic, 1)+r.pointer().Chunk.Name, strings.NewReader("x")))
		r.store.lists.Store(0)
		if copied, err := r.service.shared.ownership.looksCopied(r.t.Context()); copied || err != nil || r.store.lists.Load() != 2 {
			r.t.Errorf("got %t, %v after %d listings", copied, err, r.store.lists.Load())
		}
	})
}

func TestWhichImagesCauseACheckOfTheMarks(t *testing.T) {
	for name, tt := range map[string]struct {
		record metadata.Record
		want   bool
	}{
		"a new era":   {metadata.TierEraRecord{Era: metadata.NextTierEra(firstEra)}, true},
		"a new topic": {metadata.TopicRecord{Name: "other", ID: metadata.UUID{2}}, false},
	} {
		run(t, name, func(r *rig) {
			r.start()
			r.commit(tt.record)
			if got := r.service.shared.ownership.job.wanted; got != tt.want {
				r.t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}

// A running original must see a clone's mark well before the clone deletes anything.
func TestMarksAreCheckedSeveralTimesBeforeADeletion(t *testing.T) {
	run(t, "a short delay", func(r *rig) {
		r.service.shared.cfg.DeleteDelay = func() time.Duration { return 4 * time.Minute }
		if got := r.service.shared.ownership.step(r.t.Context()); got != time.Minute {
			r.t.Errorf("the next check is in %v, want a minute", got)
		}
	})
}

func TestOneCheckDeletesAllSupersededMarks(t *testing.T) {
	run(t, "two earlier processes", func(r *rig) {
		r.settle()
		o, want := r.service.shared.ownership, len(r.store.Objects(marksFolder))
		for process := range uint64(2) {
			earlier := o.claimTo(firstEra).ownershipMark
			earlier.epoch, earlier.process = 0, process
			must.NoError(r.t, o.putMark(r.t.Context(), earlier))
		}
		o.step(r.t.Context())
		if got := r.store.Objects(marksFolder); len(got) != want {
			r.t.Errorf("got %v, want %d marks", got, want)
		}
	})
}
