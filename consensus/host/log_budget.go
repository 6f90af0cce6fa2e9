package host

import "time"

const (
	logBurstBytes     = 4 << 20
	logBytesPerSecond = 64 << 10
	// logLineBytes is roughly what the node's log adds to a line.
	logLineBytes = 128
)

// logBudget keeps a flood on a plugin's stderr from filling the node's disk and displacing its own log lines.
type logBudget struct {
	spent   int
	since   time.Time
	dropped int // lines since the last one that was admitted
}

// admit reports whether a line may be logged. The budget grows in steps of a second, so that gaps are few.
func (b *logBudget) admit(now time.Time, bytes int) bool {
	if passed := now.Sub(b.since); passed >= time.Second {
		b.spent, b.since = max(0, b.spent-int(min(passed, time.Hour).Seconds()*logBytesPerSecond)), now
	}
	if b.spent >= logBurstBytes {
		b.dropped++
		return false
	}
	b.spent += bytes + logLineBytes
	return true
}
