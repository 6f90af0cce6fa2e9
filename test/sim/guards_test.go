//go:build integration

package sim

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/sim/shim"
)

// guards are conditions in the broker whose removal the simulation must detect. code
// must occur once under core. In without, OFF is true while the guard is removed, and $0 is code.
var guards = []struct{ name, code, without string }{
	{"followers count by their durable end", "if v.CountDurable", "$0 && !OFF"},
	{"the high watermark waits for the ISR", "case member ||", "case member && !OFF ||"},
	{"diverging followers truncate", "if r.LastFetchedEpoch < 0", "$0 || OFF"},
	{"the leader counts its own durable end", "Safe: lr.log.Safe()", "Safe: map[bool]int64{false: lr.log.Safe(), true: lr.log.End()}[OFF]"},
	{"a follower joins at the high watermark", "safe >= max(v.HighWatermark, v.EpochStart)", "($0 || OFF)"},
	{"a new leader hides its stale high watermark", "mark < l.epochStart", "$0 && !OFF"},
	{"commits of former members are refused", "!transactional && req.Generation < 0 && g.state == empty", "$0 || OFF"},
}

var violated = regexp.MustCompile(`invariant ".*" is violated.*`)

// TestGuards tests the simulation: without any one guard, some seed must violate an invariant.
func TestGuards(t *testing.T) {
	files := brokerSources(t)
	for _, g := range guards {
		switchable := strings.NewReplacer("$0", g.code, "OFF", fmt.Sprintf("shim.Removed(%q)", g.name)).Replace(g.without)
		found := 0
		for path, text := range files {
			found += strings.Count(text, g.code)
			files[path] = strings.ReplaceAll(text, g.code, switchable)
		}
		if found != 1 {
			t.Fatalf("%q occurs %d times under core; update the guard %q", g.code, found, g.name)
		}
	}
	program := build(t, files)
	for _, g := range guards {
		t.Run(g.name, func(t *testing.T) {
			t.Setenv(shim.RemovedVariable, g.name)
			err := search(t.Context(), program, *from, *seeds)
			f, ok := errors.AsType[*failure](err)
			if !ok || !violated.MatchString(f.output) {
				t.Fatalf("%d seeds violate no invariant: got %v", *seeds, err)
			}
			t.Logf("seed %s: %s", f.seed, violated.FindString(f.output))
		})
	}
}
