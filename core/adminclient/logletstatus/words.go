package logletstatus

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// shownRuns bounds the list of partitions in a sentence.
const shownRuns = 8

// String describes the reason in one line: "partitions 0-4,7 are on isr: broker 3 is down".
func (r Reason) String() string {
	if len(r.Partitions) == 1 {
		return fmt.Sprintf("partition %d is on %s: %s", r.Partitions[0], r.Now, r.Why)
	}
	var runs []string
	for rest := r.Partitions; len(rest) > 0; {
		if len(runs) == shownRuns {
			return fmt.Sprintf("partitions %s and %d more are on %s: %s", strings.Join(runs, ","), len(rest), r.Now, r.Why)
		}
		n, run := 1, strconv.Itoa(int(rest[0]))
		for n < len(rest) && rest[n] == rest[n-1]+1 {
			n++
		}
		if n > 1 {
			run += "-" + strconv.Itoa(int(rest[n-1]))
		}
		runs, rest = append(runs, run), rest[n:]
	}
	return fmt.Sprintf("partitions %s are on %s: %s", strings.Join(runs, ","), r.Now, r.Why)
}

// Condition describes a member of l in a word or two.
func (l Loglet) Condition(m Member) string {
	switch {
	case m.Broken != "":
		return "broken: " + m.Broken
	case l.Starting:
		return "starting"
	case l.Leader < 0:
		return "no leader"
	case m.Broker == l.Leader:
		return "leader"
	case m.InSync:
		return "in sync"
	}
	return "out of sync"
}

// Millis formats a time of a Member: "0s", "1.5s", or "-" if it is not known.
func Millis(ms int64) string {
	if ms < 0 {
		return "-"
	}
	return (time.Duration(ms) * time.Millisecond).Round(100 * time.Millisecond).String()
}
