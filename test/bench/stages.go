package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
)

// profileVariant is the entry of a load's table that holds the profiled CPU seconds of each stage.
const profileVariant = "profile"

const module = "github.com/quorate/quorate/"

// A stage is a part of a load's path, with the system calls that it makes.
type stage struct {
	name      string
	prefixes  []string // of its functions' names, without the module
	libraries []string // prefixes of functions in other modules
}

func (s stage) has(function string) bool {
	prefixes := s.libraries
	if within, ok := strings.CutPrefix(function, module); ok {
		function, prefixes = within, s.prefixes
	}
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(function, prefix) })
}

// stages lists the most specific prefixes first.
type stages []stage

var recordPath = stages{
	{name: "validation", prefixes: []string{"protocol/record."}},
	{name: "sendfile", prefixes: []string{"core/server.sendChunkOf"}}, // includes reading what is not cached
	{name: "network", prefixes: []string{"core/server.", "core/interbroker."}},
	{name: "segments", prefixes: []string{
		"core/log", "core/wal.(*Committer).runWriteBack", "core/wal.(*Committer).writeBackLog", "core/wal.(*Committer).evict",
		"core/wal.(*Committer).drainDevice", "core/wal.(*Participant).Grew", "core/wal.(*writeBackQueue).add", "core/wal.(*pacer).awaitLull",
	}},
	{name: "commit log", prefixes: []string{"core/wal.", "core/wal/ring."}},
	{name: "requests", prefixes: []string{"core/api.", "core/replica"}},
	{name: otherStage},
}

// proposalPath counts TLS with gRPC, because quorate compare does not encrypt the connections between peers.
var proposalPath = stages{
	{name: "gRPC and TLS", libraries: []string{"google.golang.org/grpc", "crypto/tls."}},
	{name: "log files", prefixes: []string{"plugins/seglog."}},
	{name: "raft and peers", prefixes: []string{"plugins"}, libraries: []string{"go.etcd.io/raft", "github.com/hashicorp/raft"}},
	{name: "contract", prefixes: []string{"consensus"}},
	{name: "load generator", prefixes: []string{"cmd/quorate/compare."}},
	{name: otherStage},
}

// otherStage is mostly Go's scheduler and garbage collector.
const otherStage = "runtime and other"

// timeByStage charges each sample to the innermost function of its stack that belongs to a stage.
func (all stages) timeByStage(p *profile.Profile) map[string]samples {
	seconds := map[string]samples{}
	for _, s := range all {
		seconds[s.name] = samples{0}
	}
	for _, s := range p.Sample {
		seconds[all.stageOf(s)][0] += float64(s.Value[1]) / 1e9 // a CPU profile has counts and nanoseconds
	}
	return seconds
}

func (all stages) stageOf(s *profile.Sample) string {
	for _, location := range s.Location {
		for _, line := range location.Line {
			for _, candidate := range all {
				if candidate.has(line.Function.Name) {
					return candidate.name
				}
			}
		}
	}
	return otherStage
}

// shares returns the figure for a result of timeByStage, or nothing if the load was not profiled.
func (all stages) shares(name string, seconds map[string]samples) []figure {
	var total float64
	for _, s := range seconds {
		total += s[0]
	}
	if total == 0 {
		return nil
	}
	var shares []string
	for _, s := range all {
		if spent := seconds[s.name][0]; spent > 0 {
			shares = append(shares, fmt.Sprintf("%s %.0f %%", s.name, 100*spent/total))
		}
	}
	return []figure{shown(name+": profile", fmt.Sprintf("%s of %.1f CPU-s", strings.Join(shares, ", "), total), table{profileVariant: seconds})}
}

// profiles returns a figure for each of the brokers' loads that was profiled.
func profiles(nodes string, seen map[string]table, loads ...string) (out []figure) {
	for _, load := range loads {
		out = append(out, recordPath.shares(nodes+", "+load, seen[load][profileVariant])...)
	}
	return out
}
