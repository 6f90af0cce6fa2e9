package copier

import (
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// Report is the state of a mirrored partition.
type Report struct {
	ID ID
	mirrors.Partition
	LeaderEpoch int32
	Agreed      *Agreement // nil unless it is being copied
	Followed    time.Time  // the leader's last successful fetch, by the cluster's time, unless it has paused or stopped since
}

// HasDiverged reports whether the source has other records at copied offsets.
func (r Report) HasDiverged() bool { return strings.HasPrefix(r.Reason, divergedPrefix) }

// Recorded returns what the metadata says about a mirrored partition.
func Recorded(img *metadata.Image, id ID) Report {
	p := img.Partition(id.Topic, id.Partition)
	r := Report{ID: id, LeaderEpoch: p.LeaderEpoch, Partition: mirrors.Partition{
		Partition: id.Partition, Leader: p.Leader, End: mirrors.Unknown, SourceEnd: mirrors.Unknown, SourceStable: mirrors.Unknown,
		Progress: mirrors.Progress{State: mirrors.Waiting, Lag: mirrors.Unknown, SecondsLeft: mirrors.Unknown},
	}}
	switch stopped := img.MirrorPosition(id.Topic, id.Partition).Stopped; {
	case stopped != "":
		r.State, r.Reason = mirrors.Stopped, stopped
	case isPaused(img, id.Topic):
		r.State = mirrors.Paused
	case p.Leader == metadata.NoLeader:
		r.Reason = "it has no leader here; see 'quorate cluster health'"
	default:
		r.Reason = fmt.Sprintf("its leader, broker %d, has not reported on it", p.Leader)
	}
	return r
}

// Reports describes the partitions of a mirror that this broker leads.
func (c *Copier) Reports(name string) (reports []Report) {
	img := c.cfg.Images.Current()
	mirror, _ := img.Mirror(name)
	duties, _ := dutiesOf(img, mirror, c.cfg.BrokerID)
	stored, _ := c.meters.Load(name)
	own, _ := stored.(*meters)
	for _, d := range duties {
		r := Recorded(img, d.id)
		if log, err := c.cfg.Logs(d.id); err == nil && log.State().LeaderEpoch == d.epoch {
			r.End = log.State().HighWatermark
			if m := own.of(d.id); m != nil {
				m.describe(&r)
			}
		}
		reports = append(reports, r)
	}
	return reports
}

// meters holds the meters of one link, which is their only writer.
type meters struct {
	total prometheus.Counter
	byID  atomic.Pointer[map[ID]*meter]
}

// of returns a partition's meter, or nil. ms may be nil.
func (ms *meters) of(id ID) *meter {
	if ms == nil || ms.byID.Load() == nil {
		return nil
	}
	return (*ms.byID.Load())[id]
}

// keep gives each duty a meter, and drops the others.
func (ms *meters) keep(duties []duty) {
	next := make(map[ID]*meter, len(duties))
	for _, d := range duties {
		if next[d.id] = ms.of(d.id); next[d.id] == nil {
			next[d.id] = newMeter(ms.total)
		}
	}
	ms.byID.Store(&next)
}

var (
	partitionsDesc = prometheus.NewDesc("quorate_mirror_partitions", "Mirrored partitions that this broker leads, by state.", []string{"source", "state"}, nil)
	lagDesc        = prometheus.NewDesc("quorate_mirror_lag_offsets", "Offsets that the partitions led here have yet to copy, as of their last contact with the source.", []string{"source"}, nil)
)

// Describe implements prometheus.Collector.
func (c *Copier) Describe(out chan<- *prometheus.Desc) {
	out <- partitionsDesc
	out <- lagDesc
	c.copied.Describe(out)
}

// Collect implements prometheus.Collector.
func (c *Copier) Collect(out chan<- prometheus.Metric) {
	for _, m := range c.cfg.Images.Current().Mirrors() {
		var lag int64
		states := map[mirrors.State]float64{mirrors.Following: 0, mirrors.Paused: 0, mirrors.Waiting: 0, mirrors.Stopped: 0}
		for _, r := range c.Reports(m.Source) {
			states[r.State]++
			lag += max(r.Lag, 0)
		}
		for state, n := range states {
			out <- prometheus.MustNewConstMetric(partitionsDesc, prometheus.GaugeValue, n, m.Source, string(state))
		}
		out <- prometheus.MustNewConstMetric(lagDesc, prometheus.GaugeValue, float64(lag), m.Source)
	}
	c.copied.Collect(out)
}
