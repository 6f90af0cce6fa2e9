package conformance

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

// maxEvents is how many events before a failure are reported.
const maxEvents = 40

// Event is something that the kit did to the replicas, or a new leader.
type Event struct {
	Seconds float64 `json:"seconds"` // since the case began
	What    string  `json:"what"`
}

func (e Event) String() string { return fmt.Sprintf("%7.3fs  %s", e.Seconds, e.What) }

// timeline keeps the last events of a case up to its first finding, and logs all of them. A nil timeline keeps nothing.
type timeline struct {
	log   *slog.Logger
	began time.Time

	mu      sync.Mutex
	events  []Event
	dropped int
	ended   bool
}

func newTimeline(log *slog.Logger) *timeline { return &timeline{log: log, began: time.Now()} }

func (tl *timeline) note(format string, args ...any) {
	if tl == nil {
		return
	}
	what := fmt.Sprintf(format, args...)
	tl.log.Info("timeline", "event", what)
	tl.mu.Lock()
	defer tl.mu.Unlock()
	if tl.ended {
		return
	}
	if len(tl.events) == maxEvents {
		tl.events, tl.dropped = slices.Delete(tl.events, 0, 1), tl.dropped+1
	}
	tl.events = append(tl.events, Event{time.Since(tl.began).Round(time.Millisecond).Seconds(), what})
}

// end discards all later events, which would push out those that matter.
func (tl *timeline) end() {
	tl.mu.Lock()
	defer tl.mu.Unlock()
	tl.ended = true
}

func (tl *timeline) list() []Event {
	tl.mu.Lock()
	defer tl.mu.Unlock()
	if tl.dropped == 0 {
		return slices.Clone(tl.events)
	}
	return append([]Event{{What: fmt.Sprintf("(%d earlier events; -v shows all)", tl.dropped)}}, tl.events...)
}

// named returns "replica 1", or "replicas 1, 2 and 3".
func named(nodes ...*node) string {
	var ids []string
	for _, n := range nodes {
		ids = append(ids, fmt.Sprint(n.id))
	}
	if len(ids) < 2 {
		return "replica " + strings.Join(ids, "")
	}
	return "replicas " + strings.Join(ids[:len(ids)-1], ", ") + " and " + ids[len(ids)-1]
}
