package deadletter

import "github.com/prometheus/client_golang/prometheus"

// result is what has become of a record that was due for a dead letter.
type result int

const (
	written    result = iota
	incomplete        // written without the key and value that the group asks for, because the record is gone, malformed or too large
	looped            // not written, because the record is in the dead-letter topic itself
	discarded         // not written, because the group no longer has a dead-letter topic
)

// results has each result's label, and the reason why it deserves a warning.
var results = [...]struct{ label, reason string }{
	written:    {"written", ""},
	incomplete: {"incomplete", "the records are deleted, malformed or too large for the dead-letter topic, so their letters have no key and value"},
	looped:     {"looped", "the records are in the group's own dead-letter topic"},
	discarded:  {"discarded", "the group no longer has a dead-letter topic"},
}

// tally counts records by result.
type tally [len(results)]int64

func newResults(reg prometheus.Registerer) *prometheus.CounterVec {
	counters := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "quorate_share_dead_letters_total", Help: "Records of share groups that were due for a dead letter, by what became of it.",
	}, []string{"result"})
	for _, r := range results {
		counters.WithLabelValues(r.label)
	}
	if reg != nil {
		reg.MustRegister(counters)
	}
	return counters
}

// report counts the results of one write, and warns of all but complete dead letters.
func (w *Writer) report(due Due, source string, counts tally) {
	for i, r := range results {
		if counts[i] == 0 {
			continue
		}
		w.results.WithLabelValues(r.label).Add(float64(counts[i]))
		if r.reason == "" {
			continue
		}
		if log, ok := w.quiet.Allow(w.log, r.label+" "+source); ok {
			log.Warn("archived records without complete dead letters", "result", r.label, "reason", r.reason,
				"group", due.Group, "topic", source, "partition", due.Partition, "from_offset", due.Ranges[0].First, "records", counts[i])
		}
	}
}
