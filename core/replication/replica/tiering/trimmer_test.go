package tiering

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/test/must"
)

// The store should have the offsets 0 to 10. The disk has them from 2 on, and should keep them from 6 on.
func TestTrimStopsAtALostChunk(t *testing.T) {
	for name, tt := range map[string]struct {
		lost  int
		want  int64
		fails bool
	}{
		"before the local log":   {0, 6, false},
		"the first that is due":  {1, 2, true},
		"the second that is due": {2, 4, true},
		"one that is not due":    {3, 6, false},
	} {
		run(t, name, func(r *rig) {
			r.service.shared.cfg.PageChunks = 10
			r.upload("..........")
			must.NoError(r.t, r.log.SetStart(2))
			r.lose(0, tt.lost)
			r.policy.LocalRetentionBytes = 400
			replica, _ := r.Replica()
			more, err := r.task.trimmer.trim(r.t.Context(), replica)
			if r.log.Start() != tt.want || more != (tt.want > 2) || isLost(err) != tt.fails {
				r.t.Errorf("got %t, %v and start %d, want start %d", more, err, r.log.Start(), tt.want)
			}
		})
	}
}

func TestTrimTakesBoundedSteps(t *testing.T) {
	const half = maxTrimBytes / 2
	segments := []log.SegmentInfo{{End: 1, Bytes: half}, {End: 2, Bytes: half}, {End: 3, Bytes: half}}
	if got := dueUpTo(segments, Policy{}, 3, time.Now()); got != 2 {
		t.Errorf("one step deletes up to %d, want 2", got)
	}
}

// The leader's disk starts at offset 6.
func TestTurningOffKeepsWhatAnyReplicaHas(t *testing.T) {
	for name, tt := range map[string]struct {
		followerStart int64
		lost          []int
		want          string
		off           bool
		advice        string
	}{
		"the same start":               {followerStart: 6, want: "------..", off: true},
		"the follower has more":        {followerStart: 2, want: "--......", off: true},
		"it starts inside a chunk":     {followerStart: 3, want: "---.....", off: true},
		"it has not copied back yet":   {followerStart: 8, want: "------.."},
		"a chunk to copy back is lost": {followerStart: 2, lost: []int{1}, want: "--!!....", advice: "cannot copy offsets 2 to 3 back"},
	} {
		run(t, name, func(r *rig) {
			r.upload("........")
			must.NoError(r.t, r.log.SetStart(6))
			r.lose(0, tt.lost...)
			r.commit(metadata.PartitionChangeRecord{TopicID: testKey.Topic, Replicas: []int32{1, 2}})
			r.answer = answerWith(tt.followerStart)
			r.policy.Enabled, r.policy.DeleteOnDisable = false, true
			r.sweep()
			r.want(tt.want)
			if off, left := r.pointer().Off, len(r.objects()); off != tt.off || (left == 0) != tt.off {
				r.t.Errorf("tiering is off: %t, want %t; %d objects are left", off, tt.off, left)
			}
			if _, err := r.service.LocalStart(r.t.Context(), StartRequest{testKey, &tt.followerStart}); !strings.Contains(fmt.Sprint(err), tt.advice) {
				r.t.Errorf("got %v, want %q", err, tt.advice)
			}
		})
	}
}

// answerWith returns a rig.answer for the calls whose result has the type of value.
func answerWith[T any](value T) func(any) ([]byte, error) {
	return func(result any) ([]byte, error) {
		p, ok := result.(*T)
		if !ok {
			return nil, errors.New("no answer")
		}
		*p = value
		return nil, nil
	}
}

func TestTurningOffWithoutChunksAsksNoReplica(t *testing.T) {
	run(t, "a silent follower", func(r *rig) {
		r.upload("..")
		must.NoError(r.t, r.task.RaiseStart(r.t.Context(), 2))
		r.commit(metadata.PartitionChangeRecord{TopicID: testKey.Topic, Replicas: []int32{1, 2}})
		r.policy.Enabled, r.policy.DeleteOnDisable = false, true
		r.settle()
		if p := r.pointer(); !p.Off {
			r.t.Errorf("got %+v, want tiering to be off", p)
		}
	})
}

func TestFollowerCopiesBackUpToTheFinalStart(t *testing.T) {
	run(t, "one chunk", func(r *rig) {
		r.upload("......")
		must.NoError(r.t, r.log.SetStart(4))
		r.follows, r.policy.Enabled, r.policy.DeleteOnDisable = true, false, true
		go r.service.trims.run(r.t.Context())
		_, err := r.service.LocalStart(r.t.Context(), StartRequest{testKey, new(int64(2))})
		synctest.Wait()
		if f := r.task.trimmer.failure.Load(); err != nil || f != nil || r.log.Start() != 2 {
			r.t.Errorf("got %v, the failure %v and start %d, want start 2", err, f, r.log.Start())
		}
	})
}
