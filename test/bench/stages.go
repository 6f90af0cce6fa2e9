package main

import (
	"fmt"
	"strings"

	"github.com/google/pprof/profile"
)

// profileVariant is the entry of a load's table that holds the profiled CPU seconds of each stage.
const profileVariant = "profile"

const module = "github.com/quorate/quorate/"

// A stage is a part of the path of records, with the system calls that it makes.
type stage struct {
	name     string
	prefixes []string // of its functions' names, without the module
}

// stages lists the most specific prefixes first.
var stages = []stage{
	{"validation", []string{"protocol/record."}},
	{"sendfile", []string{"core/server.sendChunkOf"}}, // includes reading what is not cached
	{"network", []string{"core/server.", "core/interbroker."}},
	{"segments", []string{"core/log", "core/wal.(*Committer).runWriteBack", "core/wal.(*Committer).evict", "core/wal.(*Committer).drainDevice"}},
	{"commit log", []string{"core/wal.", "core/wal/ring."}},
	{"requests", []string{"core/api.", "core/replica"}},
	{otherStage, nil},
}

// otherStage is mostly Go's scheduler and garbage collector.
const otherStage = "runtime and other"

// timeByStage charges each sample to the innermost function of its stack that belongs to a stage.
func timeByStage(p *profile.Profile) map[string]samples {
	seconds := map[string]samples{}
	for _, s := range stages {
		seconds[s.name] = samples{0}
	}
	for _, s := range p.Sample {
		seconds[stageOf(s)][0] += float64(s.Value[1]) / 1e9 // a CPU profile has counts and nanoseconds
	}
	return seconds
}

func stageOf(s *profile.Sample) string {
	for _, location := range s.Location {
		for _, line := range location.Line {
			for _, candidate := range stages {
				for _, prefix := range candidate.prefixes {
					if strings.HasPrefix(line.Function.Name, module+prefix) {
						return candidate.name
					}
				}
			}
		}
	}
	return otherStage
}

// profiles returns a figure for each of the loads that was profiled.
func profiles(nodes string, seen map[string]table, loads ...string) (out []figure) {
	for _, load := range loads {
		seconds := seen[load][profileVariant]
		var total float64
		for _, s := range seconds {
			total += s[0]
		}
		if total == 0 {
			continue
		}
		var shares []string
		for _, s := range stages {
			if spent := seconds[s.name][0]; spent > 0 {
				shares = append(shares, fmt.Sprintf("%s %.0f %%", s.name, 100*spent/total))
			}
		}
		out = append(out, shown(nodes+", "+load+": profile", fmt.Sprintf("%s of %.1f CPU-s", strings.Join(shares, ", "), total), table{profileVariant: seconds}))
	}
	return out
}
