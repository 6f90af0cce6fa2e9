package tiering

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// A mark's content is its broker's horizon, in milliseconds.
const (
	horizonFormat = "%020d\n"
	horizonDigits = 20
)

// longestLag is the maximum age of a horizon. Without a limit, one stalled partition would make a restore abort every later
// transaction in the cluster. It covers several waits for a full segment, because each new leader restarts that wait.
func (s *shared) longestLag() time.Duration {
	const waits, most = 3, 365 * 24 * time.Hour
	return waits * (min(s.cfg.UploadAge, most) + min(s.cfg.Interval, most))
}

// A horizon is the time up to which the store has the records of a broker's replicas.
type horizon struct {
	tasks   func() []*Task
	clock   *clustertime.Cluster
	limit   time.Duration
	samples map[*Task][]sample // the latest uploaded sample, and all later ones
}

// A sample is the end of a log at some time.
type sample struct {
	at  time.Time
	end int64
}

// maxSamples is the maximum number of samples for one replica.
const maxSamples = 32

// advance takes a sample of each replica, and returns the horizon.
func (h *horizon) advance() time.Time {
	now, earlier := time.Now(), h.samples
	h.samples = map[*Task][]sample{}
	var lag time.Duration
	for _, t := range h.tasks() {
		r, ok := t.owner.Replica()
		if ok && !r.Policy.Enabled {
			continue
		}
		samples := earlier[t]
		if len(samples) == 0 {
			samples = []sample{{at: now.Add(-h.limit)}}
		}
		if ok {
			samples = append(samples[:min(len(samples), maxSamples-1)], sample{now, r.Log.End()})
			for len(samples) > 1 && r.isUploaded(samples[1].end) {
				samples = samples[1:]
			}
		}
		h.samples[t], lag = samples, max(lag, now.Sub(samples[0].at))
	}
	return h.clock.Now().Add(-min(lag, h.limit)) // a restore compares it with the markers' timestamps
}

func (r Replica) isUploaded(end int64) bool {
	return end <= r.Log.Start() || r.Pointer != nil && end <= r.Pointer.End
}

// uploaded reports whether the store has all records of this broker's tiered replicas, and if so the sum of their ends.
func (s *Service) uploaded() (ends int64, all bool) {
	for _, t := range s.all() {
		r, ok := t.owner.Replica()
		if !ok {
			return 0, false
		}
		if !r.Policy.Enabled {
			continue
		}
		end := r.Log.End()
		if !r.isUploaded(end) {
			return 0, false
		}
		ends += end
	}
	return ends, true
}

// announceUploads renews the mark whenever the store has caught up, so that a restore then aborts nothing.
func (s *Service) announceUploads(ctx context.Context) {
	var announced int64
	every(ctx, s.shared.cfg.Interval, func() {
		if _, ok := s.shared.Images.Current().Topic(settings.TransactionsTopic); !ok {
			return
		}
		ends, all := s.uploaded()
		if all && ends != announced {
			announced = ends
			s.shared.ownership.job.within(0)
		}
	})
}

// lastHorizon returns the earliest horizon of the brokers that ran when a restored era ended. The marks under
// objectstore.ClaimPrefix have none.
func (s *shared) lastHorizon(ctx context.Context, era int64) (millis int64, ok bool, _ error) {
	marks, err := s.listMarks(ctx)
	if err != nil {
		return 0, false, err
	}
	var all []int64
	for _, m := range marks {
		if m.role != owner || m.object != m.objectName() || m.cluster != hashOf(s.Images.Current().ClusterID) || !s.isRestored(m.era, era) {
			continue
		}
		horizon, err := s.readHorizon(ctx, m.object)
		if err == nil {
			all = append(all, horizon)
		} else if !isLost(err) {
			return 0, false, err
		}
	}
	if len(all) == 0 {
		return 0, false, nil
	}
	stale := slices.Max(all) - s.longestLag().Milliseconds() - 2*maxMarkPeriod.Milliseconds()
	return slices.Min(slices.DeleteFunc(all, func(h int64) bool { return h < stale })), true, nil
}

func (s *shared) readHorizon(ctx context.Context, object string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, remotelog.Patience(0))
	defer cancel()
	digits := make([]byte, horizonDigits)
	if err := s.Store.ReadAt(ctx, object, digits, 0); err != nil {
		return 0, err
	}
	horizon, err := strconv.ParseInt(string(digits), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("read %s: %w: %w", object, remotelog.ErrDamaged, err)
	}
	return horizon, nil
}

// isRestored reports whether era matches the era of a restored pointer. An unknown era matches all but the current one.
func (s *shared) isRestored(era, ofPointer int64) bool {
	return era == ofPointer || ofPointer == metadata.UnknownEra && era != s.Images.Current().TierEra()
}
