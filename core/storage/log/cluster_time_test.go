package log

import (
	"testing"
	"time"

	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// doubtfulTime is the time of a cluster whose clocks disagree.
type doubtfulTime struct{ now, reached time.Time }

func (d *doubtfulTime) Now() time.Time     { return d.now }
func (d *doubtfulTime) Reached() time.Time { return d.reached }

// In each case something ends an hour after the cluster's Now, and only once the cluster has reached that time.
func TestRecordsAgeByTheClustersTime(t *testing.T) {
	began := time.UnixMilli(1e12)
	retain := func(t *testing.T, l *Log) {
		_, err := l.Retain(t.Context(), RetentionPolicy{MaxAge: time.Hour, MaxBytes: -1, UpTo: l.End()})
		must.NoError(t, err)
	}
	compact := func(minLag time.Duration) func(*testing.T, *Log) {
		return func(t *testing.T, l *Log) {
			mustAppend(t, l, 0, keyedAt(began, "dirt", "other"))
			mustRoll(t, l)
			p := everything(l)
			p.MinLag = minLag
			mustClean(t, l, p)
		}
	}
	tombstone := record.NewBuilder()
	tombstone.Add(began.UnixMilli(), []byte("a"), nil)
	for name, tt := range map[string]struct {
		appendTime bool
		batch      record.Batch
		expire     func(*testing.T, *Log)
	}{
		"a producer's timestamp": {false, keyedAt(began, "v", "a"), retain},
		"the time of the append": {true, keyedAt(time.UnixMilli(1), "v", "a"), retain},
		"no timestamp":           {false, keyedAt(time.UnixMilli(record.NoTimestamp), "v", "a"), retain},
		"a tombstone":            {false, tombstone.Bytes(), compact(0)},
		"the compaction lag":     {false, keyedAt(began, "v", "a", "a"), compact(time.Hour)},
	} {
		for _, skew := range []time.Duration{-1000 * time.Hour, 1000 * time.Hour} {
			cfg, cluster := smallConfig(), &doubtfulTime{now: began}
			cfg.LogAppendTime = tt.appendTime
			l := open(t, t.TempDir(), cfg, WithClock(func() time.Time { return began.Add(skew) }), WithClusterTime(cluster))
			mustAppend(t, l, 0, tt.batch)
			for _, reached := range []time.Time{time.Unix(0, 0), began.Add(59 * time.Minute), began.Add(61 * time.Minute)} {
				cluster.reached = reached
				tt.expire(t, l)
				cluster.now = began.Add(1000 * time.Hour)
				_, kept := contents(t, l)[0]
				if kept != (reached.Sub(began) < time.Hour) {
					t.Errorf("%s, with a clock that is off by %v: after %v, kept is %t", name, skew, reached.Sub(began), kept)
				}
			}
		}
	}
}
