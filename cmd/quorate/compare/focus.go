package compare

import (
	"slices"
	"time"
)

// focusShare is the focused run's time for each backend, and for in-sync replicas.
const focusShare = 100 * time.Second

// headlines are the measures that users choose by, with their names in the summary. The focused run takes only the
// steps that measure them.
var headlines = map[string]string{
	"records_mb": "throughput", "records_p50": "latency", "cpu_record": "CPU per record",
	"records_kill": "a killed leader", "records_freeze": "a frozen follower", "records_slow": "a follower's slow disk",
	"commit_p50": "metadata commits", "outage_kill": "a killed controller",
}

// essentials are what a backend gains and costs beside in-sync replicas. While they are open, a slow or noisy machine
// gets half as much time again, for them alone.
var essentials = []string{"records_freeze", "cpu_record"}

func (m Measure) isHeadline() bool { return headlines[m.Key] != "" }

func hasHeadline(question string) bool {
	return slices.ContainsFunc(Measures, func(m Measure) bool { return m.Topic == question && m.isHeadline() })
}

// canFocus reports whether the flags leave it to the run what to measure, and for how long.
func (c Config) canFocus() bool {
	return !c.All && !c.Full && c.Rounds == 0 && len(c.Only) == 0 && len(c.Skip) == 0
}

// agenda returns the keys of what the focused run measures in its next round, given the time that it has used and that
// of its last round. The run ends when there are none.
func (c Config) agenda(r *Result, used, last time.Duration) (keys []string) {
	due := used + last/2 // ends the run as close to its time as whole rounds allow
	if r.Rounds >= lastLook || r.Rounds >= firstLook && due > c.quick()*3/2 {
		return nil
	}
	if r.Rounds < firstLook {
		for _, m := range Measures {
			if m.isHeadline() && c.asks(m.Topic) {
				keys = append(keys, m.Key)
			}
		}
		return keys
	}
	for _, f := range judge(r) {
		wanted := func(p Pair) bool {
			return p.open() && (due <= c.quick() || slices.Contains(essentials, f.Key) && p.B == len(r.Contenders))
		}
		if f.isHeadline() && slices.ContainsFunc(f.Pairs, wanted) {
			keys = append(keys, f.Key)
		}
	}
	return keys
}

// wants reports whether the current round takes a step that measures one of the keys. A step is taken for all columns
// or for none, because it may affect the steps after it.
func (r *run) wants(keys ...string) bool {
	return !r.cfg.Focused || slices.ContainsFunc(keys, func(key string) bool { return slices.Contains(r.agenda, key) })
}

// wantsRecords reports whether the current round measures anything about records.
func (r *run) wantsRecords() bool {
	return r.cfg.asks(records) && slices.ContainsFunc(Measures, func(m Measure) bool { return m.Topic == records && r.wants(m.Key) })
}
