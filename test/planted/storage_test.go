//go:build integration

package planted

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// storageBugs are planted together, by file. The variable PLANTED names the one that takes effect.
var storageBugs = map[string]Bug{
	"../../core/storage/wal/in_place.go": {Name: "no-segment-sync", edits: []string{
		`"fmt"`, `"fmt"; "os"`,
		"if err := syncSegment(r.segment);", `if os.Getenv("PLANTED") == "no-segment-sync" {} else if err := syncSegment(r.segment);`,
	}},
	"../../core/storage/wal/recovery_range.go": {Name: "no-partial-blocks", edits: []string{
		`"io"`, `"io"; "os"`,
		"if err := writeFrom(file, r.Head,", `if os.Getenv("PLANTED") == "no-partial-blocks" { r.Head, r.Tail = nil, nil }; if err := writeFrom(file, r.Head,`,
	}},
}

func withStorageBugs(t *testing.T) map[string]string {
	t.Helper()
	contents := map[string]string{}
	for path, b := range storageBugs {
		source, err := os.ReadFile(path)
		must.NoError(t, err)
		contents[path], err = b.plant(string(source))
		must.NoError(t, err)
	}
	return contents
}

// A change to one of these lines fails here, and not only in the next long run.
func TestStorageBugsMatchTheCode(t *testing.T) { withStorageBugs(t) }

var lostRecords = regexp.MustCompile(`(?m)^ +\w+_test.go:\d+: .*(damaged|acknowledged).*`)

// wantLoss runs a test with each bug.
func wantLoss(t *testing.T, binary string, args ...string) {
	t.Helper()
	for _, b := range storageBugs {
		t.Run(b.Name, func(t *testing.T) {
			t.Setenv("PLANTED", b.Name)
			out, err := exec.CommandContext(t.Context(), binary, append(args, "-test.v")...).CombinedOutput()
			if skipped := regexp.MustCompile(`SKIPPED, .*`).Find(out); skipped != nil {
				t.Skipf("%s", skipped)
			}
			if err == nil || !lostRecords.Match(out) {
				t.Fatalf("got %v, want a failure that names lost records:\n%s", err, out)
			}
			t.Logf("%s", lostRecords.Find(out))
		})
	}
}

//test:long
func TestPowerCutsInMemoryFindPlantedBugs(t *testing.T) {
	test, err := build(t.Context(), t.TempDir(), "../../core/storage/log", withStorageBugs(t), "test", "-c", "-vet=off")
	must.NoError(t, err)
	wantLoss(t, test, "-test.run=^TestInPlaceCrash$", "-crash.points=1200")
}

//test:stress
func TestPowerCutsUnderANodeFindPlantedBugs(t *testing.T) {
	node, err := build(t.Context(), t.TempDir(), "../../cmd/quorate", withStorageBugs(t), "build")
	must.NoError(t, err)
	test, err := build(t.Context(), t.TempDir(), "../crash", nil, "test", "-c", "-vet=off", "-tags=integration")
	must.NoError(t, err)
	t.Setenv("QUORATE_BINARY", node)
	wantLoss(t, test, "-test.run=^TestLargeAppendsLosePower$", "-crash.points=60")
}
