package adminrpc

import (
	"fmt"
	"strings"
	"time"
)

// Chore is a way in which a partition removes old records.
type Chore string

// The chores that go by timestamps.
const (
	Retention  Chore = "retention"
	Compaction Chore = "compaction"
)

// FutureTimestamp is a timestamp that is so far ahead of the cluster's time that a partition's old records stay.
type FutureTimestamp struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// It dates the offsets from Start up to, but not including, End, which can only expire together.
	Start     int64 `json:"start"`
	End       int64 `json:"end"`
	Timestamp int64 `json:"timestamp_ms"`
	Stops     Chore `json:"stops"`
	// Until is when the chore continues by itself.
	Until int64 `json:"until_ms"`
}

// lastDatedYear is the last year that is shown as a date.
const lastDatedYear = 9999

// dateOf formats a time in milliseconds, unless it is too far ahead to be meant as one.
func dateOf(millis int64) (_ string, ok bool) {
	at := time.UnixMilli(millis).UTC()
	return at.Format(time.RFC3339), at.Year() <= lastDatedYear
}

// Describe says what is held up, for how long, and what to do. It leaves the partition's name to the caller.
func (f FutureTimestamp) Describe() string {
	meaning, ok := dateOf(f.Timestamp)
	if !ok {
		meaning = "probably not in milliseconds"
	}
	wait := "waiting will not help"
	if until, ok := dateOf(f.Until); ok {
		wait = "waiting is enough if the records may stay until " + until
	}
	found := fmt.Sprintf("the segment with offsets %d to %d has the future timestamp %d (%s); if the brokers' clocks are right, correct the producer; %s",
		f.Start, f.End-1, f.Timestamp, meaning, wait)
	if f.Stops == Compaction {
		return "compaction is held up, because " + found + "; to compact all records now, including recent ones, set min.compaction.lag.ms=0"
	}
	trim := fmt.Sprintf("quorate topic trim --partition %d --before-offset %d", f.Partition, f.End)
	if strings.HasPrefix(f.Topic, "-") {
		trim += " --"
	}
	return fmt.Sprintf("retention by age is held up, because %s; to delete the whole segment now, including records that have not expired, run: %s %s", found, trim, f.Topic)
}
