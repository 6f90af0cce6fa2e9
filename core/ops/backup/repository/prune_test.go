package repository

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/test/must"
)

// abortCounter is a store that counts the calls of AbortUploads.
type abortCounter struct {
	objectstore.Store
	calls int
}

func (a *abortCounter) AbortUploads(context.Context, string, time.Time) error {
	a.calls++
	return nil
}

func TestWhatPruneDeletes(t *testing.T) {
	damage := func(folder string, n int) func(*sample) {
		return func(s *sample) { must.NoError(s.t, s.put(s.t.Context(), s.store.Objects(folder)[n].Name, nil)) }
	}
	add := func(change func(*sample)) func(*sample) {
		return func(s *sample) { change(s); s.save() }
	}
	// Points 1 and 2 are from hour 0, and share a chain of two chunks. Points 3 and 4, from those hours, have one chunk each.
	for name, tt := range map[string]struct {
		before         time.Duration
		change         func(*sample)
		points, topics string
		chunks         int64
	}{
		"nothing is older":                  {before: 0},
		"at the time of a point":            {before: 3 * time.Hour, points: "1"},
		"just after a point":                {before: 3*time.Hour + 1, points: "12", chunks: 2},
		"all but the newest":                {before: 9 * time.Hour, points: "123", chunks: 3},
		"a damaged point expires":           {before: 9 * time.Hour, change: damage(pointFolder, 0), points: "123", chunks: 3},
		"a damaged point stays":             {before: 4 * time.Hour, change: damage(pointFolder, 2), points: "1"},
		"a damaged catalog stays":           {before: 3 * time.Hour, change: damage(chunkFolder, 1), points: "1"},
		"a clock that was set back":         {before: time.Hour, change: add(func(s *sample) { s.point.Time = time.Now() }), points: "12", chunks: 2},
		"the same, a second before a point": {before: 3*time.Hour - time.Second, change: add(func(s *sample) { s.point.Time = time.Now() }), points: "12", chunks: 2},
		"a point of another cluster": {before: 9 * time.Hour, points: "1234", change: add(func(s *sample) {
			s.point.Founding = "other"
			s.save()
			s.point.Founding = "one"
		})},
		"the last points of a topic": {before: 9 * time.Hour, change: add(func(s *sample) { s.point.Topics = nil }), points: "1234", topics: "a", chunks: 4},
		"a newer incomplete point": {before: 9 * time.Hour, points: "123", chunks: 3, change: add(func(s *sample) {
			s.point.Complete = false
			s.extend(batchAt(s.chain().End))
		})},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSample(t, "one")
				for _, age := range []time.Duration{3 * time.Hour, 4 * time.Hour} {
					s.chain().Start, s.point.Time = s.chain().End, time.Now().Add(age)
					s.extend(batchAt(s.chain().End))
					s.save()
				}
				if tt.change != nil {
					tt.change(s)
				}
				store, objects := &abortCounter{Store: s.store}, s.store.Objects("")
				s.Location.store = store
				dry, err := s.Prune(t.Context(), nil, time.Now().Add(tt.before), 0)
				if err != nil || store.calls > 0 || !slices.Equal(s.store.Objects(""), objects) {
					t.Fatalf("the dry run has changed the store, or failed: %v", err)
				}
				pruned, err := s.prune(time.Now().Add(tt.before))
				must.NoError(t, err)
				for _, out := range []Pruned{dry, pruned} {
					var numbers []byte
					for _, id := range out.Deleted {
						numbers = append(numbers, id[7])
					}
					if string(numbers) != tt.points || out.Chunks != tt.chunks || strings.Join(out.Topics, " ") != tt.topics {
						t.Errorf("got %+v", out)
					}
				}
				// Each point has a receipt.
				if gone := len(objects) - len(s.store.Objects("")); gone != 2*len(tt.points)+int(tt.chunks) || store.calls == 0 {
					t.Errorf("deleted %d objects, and aborted the uploads in %d folders", gone, store.calls)
				}
			})
		})
	}
}

// The sample's points are from the hours 0, 0, 1, 2, 3 and 4. The period of 90 minutes needs the last three.
func TestPruneCountsBackFromTheNewestPoint(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for name, tt := range map[string]struct {
		now, further time.Duration // after hour 4; further dates another point
		doubted      bool          // the clocks had reached only hour 4 at that point
		deleted      int
	}{
		"one of two clocks is ahead":      {now: year, further: year, doubted: true, deleted: 3},
		"right after a backup":            {deleted: 3},
		"a clock that is ahead":           {now: year, deleted: 3},
		"a clock that is behind":          {now: -year},
		"a point from a clock ahead":      {further: year, deleted: 3},
		"a point from a clock behind":     {further: -year},
		"a year of backups, then a pause": {now: 2 * year, further: year, deleted: 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSample(t, "one")
			s.hourly(4)
			if tt.further != 0 {
				s.point.Time = time.Now().Add(tt.further)
				if tt.doubted {
					s.point.Reached = time.Now()
				}
				s.save()
			}
			if out, err := s.Prune(t.Context(), nil, time.Now().Add(tt.now), 90*time.Minute); err != nil || len(out.Deleted) != tt.deleted {
				t.Errorf("%s: would delete %v, %v; want %d points", name, out.Deleted, err, tt.deleted)
			}
		})
	}
}

func TestPruneKeepsTheOnlyPoint(t *testing.T) {
	s := newSample(t, "one")
	for range 2 {
		if out, err := s.prune(time.Now().Add(time.Hour)); err != nil || len(out.Points) != 1 || out.Chunks != 0 {
			t.Errorf("got %+v, %v", out, err)
		}
	}
}

func TestPruneNeedsACompletePointAndTheLock(t *testing.T) {
	for want, change := range map[error]func(*sample, *Lock){
		ErrLockLapsed: func(_ *sample, lock *Lock) { lock.renewed.Store(new(time.Now().Add(-lockLapsed))) },
		ErrNoPoint: func(s *sample, _ *Lock) {
			for _, o := range slices.Concat(s.store.Objects(pointFolder), s.store.Objects(receiptFolder)) {
				must.NoError(t, s.delete(t.Context(), o.Name))
			}
			s.point.Complete, s.point.Topics = false, nil
			s.save()
		},
	} {
		s, lock := newSample(t, "one"), &Lock{}
		lock.renewed.Store(new(time.Now()))
		change(s, lock)
		objects := s.store.Objects("")
		if _, err := s.Prune(t.Context(), lock, time.Now().Add(time.Hour), 0); !errors.Is(err, want) || !slices.Equal(s.store.Objects(""), objects) {
			t.Errorf("got %v and the objects %v, want %v", err, s.store.Objects(""), want)
		}
	}
}

func TestSaveDeletesOnlyIncompletePoints(t *testing.T) {
	s := newSample(t, "one")
	for i, want := range []string{"123", "124", "125", "1256"} {
		s.point.Complete = i >= 2
		s.save()
		entries, err := s.Entries(t.Context())
		var numbers []byte
		for _, e := range entries {
			numbers = append(numbers, e.ID[7])
		}
		if err != nil || string(numbers) != want {
			t.Errorf("got the points %s and the error %v, want %s", numbers, err, want)
		}
	}
}

func TestOnlyLapsedLocksAreDeleted(t *testing.T) {
	const here, elsewhere, unusedPID = "000000000000000a", "000000000000000b", 999999999
	for name, tt := range map[string]struct {
		machine string
		pid     int
		age     time.Duration
		deleted bool
	}{
		"about to lapse":    {elsewhere, unusedPID, lockLapsed - 1, false},
		"lapsed":            {elsewhere, unusedPID, lockLapsed, true},
		"a running process": {here, os.Getpid(), 0, false},
		"a dead process":    {here, unusedPID, 0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSample(t, "one")
			for n := range 2 {
				must.NoError(t, s.put(t.Context(), fmt.Sprintf("%s%s-%d-%016x", lockFolder, tt.machine, tt.pid, n), nil))
			}
			time.Sleep(tt.age)
			lock := &Lock{at: s.Location, machine: here, name: fmt.Sprintf("%s%s-%d-%016x", lockFolder, here, os.Getpid(), 2)}
			must.NoError(t, lock.write(t.Context()))
			rival, err := lock.findRival(t.Context())
			if left := s.store.Objects(lockFolder); err != nil || (rival == "") != tt.deleted || (len(left) == 1) != tt.deleted {
				t.Errorf("%s: got the rival %q, the error %v, and the locks %v", name, rival, err, left)
			}
		})
	}
}

func TestHolderStopsWhenItsLockLapses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := newSample(t, "one"), time.Now()
		store := &unwritable{Store: s.store}
		s.Location.store = store
		err := s.Locked(t.Context(), nil, func(ctx context.Context, _ *Lock) error {
			store.refuses.Store(true)
			<-ctx.Done()
			return ctx.Err()
		})
		if !errors.Is(err, ErrLockLapsed) || time.Since(began) != lockHeld+lockRenewal {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}

func TestMachineIDIsStable(t *testing.T) {
	if runtime.GOOS == "linux" {
		if first, second := machineID(), machineID(); first != second {
			t.Errorf("got %s and %s", first, second)
		}
	}
}

func TestSummary(t *testing.T) {
	partitions := []Partition{{Start: 2, End: 5, Bytes: 10}}
	p := &Point{
		Topics:  []*Topic{{Name: "a", Partitions: partitions}, {Name: "b", Partitions: partitions}},
		Offsets: []Offset{{Group: "g", Topic: "a"}, {Group: "g", Topic: "b"}, {Group: "h", Topic: "b"}},
		Gaps:    slices.Repeat([]Gap{{Topic: "b"}}, maxFaults+1),
	}
	for topic, want := range map[string]string{
		"":  "2 topics, 2 groups, 6 offsets, 20 bytes, 1000 gaps",
		"a": "1 topics, 1 groups, 3 offsets, 10 bytes, 0 gaps",
	} {
		s := p.Summary(topic)
		if got := fmt.Sprintf("%d topics, %d groups, %d offsets, %d bytes, %d gaps", s.Topics, s.Groups, s.Offsets, s.Bytes, len(s.Gaps)); got != want {
			t.Errorf("topic %q: got %s, want %s", topic, got, want)
		}
	}
}
