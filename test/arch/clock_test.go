package arch

import (
	"regexp"
	"strings"
	"testing"
)

// One wrong clock must expire nothing. So the packages that write, store or delete data use the machine's clock only for
// durations within a process: they neither turn it into a number, nor compare it with a time that was one.
func TestStoredTimesAreTheClusters(t *testing.T) {
	const machine = `(time\.Now\(\)|\.now(\(\))?|[tT](urn)?\.Now)`
	wallClock := regexp.MustCompile(machine + `(\.Add\(.*\))?\.(Unix\w*|UTC)\(\)|` + machine + `\.Sub\(time\.Unix|time\.(Since|Until)\(time\.Unix`)
	// Nothing expires by these.
	harmless := paths{
		"core/coordinator/txn/forgotten.go",           // when an abort happened, for health
		"core/ops/httpserver/limits.go",               // a duration in an atomic
		"core/ops/httpserver/snapshot.go",             // when an archive was written, for reports
		"core/ops/backup",                             // runs outside the nodes
		"core/ops/timeseries/sampler.go",              // a duration in an atomic
		"core/replication/replica/repair/scrubber.go", // when a pass ended, for a metric
		"core/storage/quarantine/store.go",            // entries stay until an operator removes them
		"core/storage/log/recovery.go",                // an identifier
		"core/adminclient/records/comparison.go",      // a time in a search
	}
	for name, source := range filesBelow(t, ".go", "core/coordinator", "core/ops", "core/replication", "core/storage", "core/adminclient") {
		if harmless.has(name) {
			continue
		}
		for i, line := range strings.Split(source, "\n") {
			code, _, _ := strings.Cut(line, "//")
			if use := wallClock.FindString(code); use != "" {
				t.Errorf("%s:%d has %q; date with clustertime.Cluster.Now and expire by Reached, or list the file here if nothing expires by it", name, i+1, use)
			}
		}
	}
}
