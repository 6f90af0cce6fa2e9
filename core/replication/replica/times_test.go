package replica

import (
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// Settings at their maximum mean that there is no limit: records of the year 9999 are stored,
// and neither roll a segment nor expire.
func TestTimesWithoutLimit(t *testing.T) {
	forever := strconv.FormatInt(math.MaxInt64, 10)
	c := testCluster(t, 1, nil)
	var configs []string
	for _, name := range []string{
		"message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "retention.ms", "segment.ms", "segment.jitter.ms",
		"delete.retention.ms", "max.compaction.lag.ms", "flush.ms",
	} {
		configs = append(configs, name, forever)
	}
	p := c.on(1, c.topic("t", 1, []int32{1}, configs...))
	dates := []time.Time{time.UnixMilli(0), time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), time.UnixMilli(math.MaxInt64), time.Now()}
	for i, date := range dates {
		b := record.NewBuilder()
		b.Add(date.UnixMilli(), nil, []byte("v"))
		if _, err := p.Append(b.Bytes(), AcksLeader, AppendOptions{}); err != nil {
			t.Errorf("%v: %v", date, err)
		}
		if _, err := p.log.Retain(t.Context(), p.leadership.Load().settings.retentionPolicy(p.log.End())); err != nil || p.log.Start() != 0 || p.log.End() != int64(i+1) {
			t.Errorf("after %v the log has offsets %d to %d, %v", date, p.log.Start(), p.log.End(), err)
		}
	}
	if base := p.log.ActiveBase(); base != 0 {
		t.Errorf("a segment was rolled at %d", base)
	}
	strict := c.on(1, c.topic("strict", 2, []int32{1}))
	b := record.NewBuilder()
	b.Add(dates[1].UnixMilli(), nil, []byte("v"))
	if _, err := strict.Append(b.Bytes(), AcksLeader, AppendOptions{}); protocol.CodeOf(err) != protocol.InvalidTimestamp {
		t.Errorf("the year 9999 with the default settings: %v", err)
	}
}
