package storage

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
}

// lastDatedYear is the last year that is shown as a date.
const lastDatedYear = 9999

// Describe says what has stopped, and what to do. It leaves the partition's name to the caller.
func (f FutureTimestamp) Describe() string {
	meaning := "probably not in milliseconds"
	if f.Timestamp < time.Date(lastDatedYear+1, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() {
		meaning = time.UnixMilli(f.Timestamp).UTC().Format(time.RFC3339)
	}
	found := fmt.Sprintf("the segment with offsets %d to %d has the future timestamp %d (%s)", f.Start, f.End-1, f.Timestamp, meaning)
	if f.Stops == Compaction {
		return "compaction has stopped, because " + found + "; correct the producer, and set min.compaction.lag.ms=0"
	}
	trim := fmt.Sprintf("quorate topic trim --partition %d --before-offset %d", f.Partition, f.End)
	if strings.HasPrefix(f.Topic, "-") {
		trim += " --"
	}
	return fmt.Sprintf("retention by age has stopped, because %s; if the brokers' clocks are right, correct the producer, and delete all those records with: %s %s", found, trim, f.Topic)
}
