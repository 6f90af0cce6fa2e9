package timeseries

import (
	"context"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/grouplag"
)

type fakeReplicas struct {
	Replicas
	total replica.Traffic
}

func (f *fakeReplicas) Traffic() (map[metadata.UUID]replica.Traffic, replica.Traffic) {
	return nil, f.total
}

func TestRecorderKeepsAnHour(t *testing.T) {
	replicas, now := &fakeReplicas{}, time.Unix(1000, 0)
	r := newRecorder(replicas, now)
	record := func(d time.Duration, perSecond int64) {
		now = now.Add(d)
		replicas.total.BytesIn += perSecond * int64(d.Seconds())
		r.record(now)
	}
	for i := range int64(2 * windowSteps) {
		record(Step, i)
	}
	record(3*Step, 7) // the process was stopped
	got := r.throughput(now)
	want := []Rate{{BytesIn: float64(2*windowSteps - 1)}, {BytesIn: 7}, {BytesIn: 7}, {BytesIn: 7}}
	if len(got.Steps) != windowSteps || !slices.Equal(got.Steps[windowSteps-4:], want) || got.Now.BytesIn != 7 {
		t.Errorf("got %d steps that end in %v, and now %v", len(got.Steps), got.Steps[len(got.Steps)-4:], got.Now)
	}
}

func TestAddUp(t *testing.T) {
	now := time.Unix(1000, 1e6)
	got := addUp([]nodeThroughput{
		{Steps: []Rate{{BytesIn: 1}, {BytesIn: 2}, {BytesIn: 3}, {BytesIn: 4}}},
		{Steps: []Rate{{BytesIn: 20}, {BytesIn: 30}}, Age: Step - time.Millisecond}, // about to record
		{Age: time.Second}, // has just started
	}, now)
	want := []Point{{time.Unix(970, 0), Rate{BytesIn: 1}}, {time.Unix(980, 0), Rate{BytesIn: 22}}, {time.Unix(990, 0), Rate{BytesIn: 33}}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := addUp([]nodeThroughput{{}}, now); len(got) != 0 {
		t.Errorf("without steps: got %v", got)
	}
}

func TestShareLagLeavesOutFinishedOffsets(t *testing.T) {
	s := &Survey{Image: metadata.Empty(), Extents: map[string][]Extent{"t": {{Known: true, End: 10}, {Known: true, End: 4}}}, Groups: map[string]GroupLag{}}
	s.addGroup(groupOffsets{Group: []byte("g"), Share: true, Topics: []topicOffsets{{Topic: "t", Partitions: []int32{0}, Offsets: []int64{2}, Runs: [][]grouplag.Run{{{First: 3, Last: 5}}}}}})
	s.addTotals()
	if g := s.Groups["g"]; !g.Share || g.Topics[0].Committed[0].Next != 2 || g.Records != 5 || !g.Exact() {
		t.Errorf("got %+v, want a share group with a lag of 5 from offset 2", g)
	}
}

func TestSamplesKeepWhatIsUnknown(t *testing.T) {
	for _, want := range []grouplag.Lag{{}, {Unknown: 1}, {Records: 3, Counted: 2, Undated: 1}, {Records: 3, Counted: 2, Age: time.Hour}} {
		if got := sampledLag(lagSample(want)); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestSamplerRunsOnlyForVisitors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSampler()
		var samples atomic.Int64
		go s.run(t.Context(), func(context.Context) {
			samples.Add(1)
			s.lags.add(time.Now(), func(put func(string, string, value)) { put("g", "t", value{1}) })
		})
		expect := func(after time.Duration, total, kept int) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			if got := len(s.lags.read("g")); samples.Load() != int64(total) || got != kept {
				t.Errorf("got %d samples and %d kept, want %d and %d", samples.Load(), got, total, kept)
			}
		}
		expect(Window, 0, 0)
		s.visit()
		expect(Window-Step, windowSteps, windowSteps)
		s.visit()
		expect(2*Step, windowSteps+2, windowSteps)
		expect(10*Window, 2*windowSteps-1, 0)
		s.visit()
		expect(0, 2*windowSteps, 1)
	})
}

func TestTimelineIsBounded(t *testing.T) {
	var line timeline
	crowd := func(put func(string, string, value)) {
		for i := range 3 * maxSeries {
			put(strconv.Itoa(i), "", value{1})
		}
		put("late", "", value{2})
	}
	line.add(time.Now(), crowd)
	if got := line.read("late"); line.count != maxSeries || !got[0].untracked {
		t.Fatalf("got %d series, and %v", line.count, got)
	}
	line.add(time.Now(), crowd)
	if got := line.read("late"); got[1].values[""] != (value{2}) || got[1].untracked {
		t.Errorf("an owner that was read has no room: %v", got)
	}
	for range windowSteps + 1 {
		line.add(time.Now(), func(func(string, string, value)) {})
	}
	if line.count != 0 || len(line.owners) != 0 {
		t.Errorf("%d absent series remain", line.count)
	}
}

func TestEvents(t *testing.T) {
	var one, two Events
	at := func(seconds int) time.Time { return time.Unix(int64(seconds), 0) }
	one.Add(Event{Time: at(1), Kind: Election, Term: 2})
	two.Add(Event{Time: at(900), Kind: Election, Term: 2}) // found at a restart
	two.Add(Event{Time: at(901), Kind: Election, Term: 2, Generation: 1})
	for i := range 3 * maxEvents {
		one.Add(Event{Time: at(10 + i), Kind: Restart})
	}
	got := MergeEvents(append(two.All(), one.All()...))
	if len(got) != maxEvents+2 || got[0].Generation != 1 || got[1].Time != at(9+3*maxEvents) || got[len(got)-1].Time != at(1) {
		t.Errorf("got %v", got)
	}
}
