//go:build integration

package sim

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

var (
	shimmed       = regexp.MustCompile(`\bsync\.(Mutex|RWMutex)\b`)
	packageClause = regexp.MustCompile(`(?m)^package \w+`)
)

// sources maps the absolute paths of Go files to their content.
type sources map[string]string

// brokerSources reads the packages under core. It makes the parts of a switch's copy so small that
// the simulation's metadata needs several. An observer that did not answer is offered a vacancy again within the
// time that the simulation allows for recovery. Tiered chunks have several blocks, and their catalogs several pages.
func brokerSources(t *testing.T) sources {
	t.Helper()
	root, err := filepath.Abs("../../core")
	must.NoError(t, err)
	files := readSources(t, root)
	files.replace(t, "partBytes = 512 << 10", "partBytes = 300")
	files.replace(t, "declinedPause = time.Minute", "declinedPause = 20 * time.Second")
	files.replace(t, "BlockBytes: 1 << 20, MergeBytes: 64 << 20, PageChunks: 128", "BlockBytes: 400, MergeBytes: 3000, PageChunks: 3")
	files.replace(t, "waiting >= p.c.cfg.InPlaceBytes", "waiting >= shim.InPlaceBytesOr(p.c.cfg.InPlaceBytes)")
	return files
}

// replace edits code that must occur exactly once.
func (files sources) replace(t *testing.T, code, with string) {
	t.Helper()
	found := 0
	for path, text := range files {
		found += strings.Count(text, code)
		files[path] = strings.ReplaceAll(text, code, with)
	}
	if found != 1 {
		t.Errorf("%q occurs %d times under core; update the edit in test/sim", code, found)
	}
}

// readSources reads the Go files under root, except tests.
func readSources(t *testing.T, root string) sources {
	t.Helper()
	files := sources{}
	must.NoError(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		files[path] = string(text)
		return err
	}))
	return files
}

// withShim redirects a file to package shim. Line numbers stay the same.
func withShim(text string) string {
	text = shimmed.ReplaceAllString(text, "shim.$1")
	if !strings.Contains(text, "shim.") {
		return text
	}
	text = packageClause.ReplaceAllString(text, `$0; import "github.com/quorate/quorate/test/sim/shim"`)
	// No import may be left unused.
	text += "var _ shim.Mutex\n"
	if strings.Contains(text, "\"sync\"\n") {
		text += "var _ sync.Locker\n"
	}
	return text
}

// shared is the simulation of the broker as it is. The tests that use it do not run in parallel.
var shared struct{ dir, program string }

func TestMain(m *testing.M) {
	var err error
	if shared.dir, err = os.MkdirTemp("", "quorate-sim-test-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
	if err := errors.Join(printTally(), os.RemoveAll(shared.dir)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// simulation returns the shared executable, and builds it on the first call.
func simulation(t *testing.T) string {
	t.Helper()
	if shared.program == "" {
		shared.program = build(t, brokerSources(t), shared.dir)
	}
	return shared.program
}

// build compiles the simulation against the broker's files and a deterministic runtime, and returns
// the executable. It uses an overlay, so neither the working tree nor Go's installation is touched.
func build(t *testing.T, broker sources, dir string) string {
	t.Helper()
	files := runtimeSources(t)
	for path, text := range broker {
		files[path] = withShim(text)
	}
	replace := map[string]string{}
	for path, text := range files {
		copied := filepath.Join(dir, fmt.Sprintf("%d.go", len(replace)))
		must.NoError(t, os.WriteFile(copied, []byte(text), 0o600))
		replace[path] = copied
	}
	encoded, err := json.Marshal(map[string]any{"Replace": replace})
	must.NoError(t, err)
	overlay, program := filepath.Join(dir, "overlay.json"), cmp.Or(*keep, filepath.Join(dir, "cluster.test"))
	must.NoError(t, os.WriteFile(overlay, encoded, 0o600))
	cmd := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-gcflags=all=-dwarf=false", "-ldflags=-w", "-overlay", overlay, "-o", program, "./cluster")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build the simulation: %v\n%s", err, out)
	}
	return program
}
