package planted

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Paths are relative to a folder of test.
const (
	example = "../../plugins/examples/replicated"
	sdk     = "../../consensus/sdk/replicated"
)

// ownNames matches what each variant declares for itself. The message and the constants are shared.
var ownNames = regexp.MustCompile(`\b(raft|following|follower|newAlgorithm)\b`)

func (b Bug) plant(text string) (string, error) {
	for edit := range slices.Chunk(b.edits, 2) {
		if n := strings.Count(text, edit[0]); n != 1 {
			return "", fmt.Errorf("%s: the source contains %q %d times, want once", b.Name, edit[0], n)
		}
		text = strings.Replace(text, edit[0], edit[1], 1)
	}
	return text, nil
}

// variants returns declarations for the example's package: a copy of the algorithm for each of Bugs, and the map
// variants from a bug's name to its constructor.
func variants() (string, error) {
	source, err := os.ReadFile(filepath.Join(example, "algorithm.go"))
	if err != nil {
		return "", err
	}
	_, algorithm, found := strings.Cut(string(source), "\ntype raft struct")
	if !found {
		return "", errors.New("algorithm.go does not declare the type raft")
	}
	var copies, entries strings.Builder
	for i, b := range Bugs {
		text, err := b.plant("\ntype raft struct" + algorithm)
		if err != nil {
			return "", err
		}
		copies.WriteString(ownNames.ReplaceAllString(text, fmt.Sprintf("${1}%d", i)))
		fmt.Fprintf(&entries, "%q: newAlgorithm%d,\n", b.Name, i)
	}
	return "var variants = map[string]func(*replicated.Replica[message]) replicated.Algorithm[message]{\n" + entries.String() + "}\n" + copies.String(), nil
}

const simulationTest = `package main

import (
	"maps"
	"slices"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/replicated"
	"github.com/quorate/quorate/consensus/sdk/replicated/simulation"
)

func TestPlanted(t *testing.T) {
	for name, start := range variants {
		t.Run(name, func(t *testing.T) {
			simulation.Run(t, simulation.Config{New: func() consensus.Backend {
				return replicated.New(replicated.Config[message]{Name: name, Capabilities: capabilities, New: start})
			}})
		})
	}
}
`

// BuildSimulation builds a test executable in dir. Its TestPlanted simulates each of Bugs in a subtest.
func BuildSimulation(ctx context.Context, dir string) (string, error) {
	declarations, err := variants()
	if err != nil {
		return "", err
	}
	replaced := filepath.Join(example, "conformance_test.go") // which would only link the kit
	return build(ctx, dir, example, map[string]string{replaced: simulationTest + declarations}, "test", "-c", "-vet=off")
}

const pluginMain = `package main

import (
	"maps"
	"os"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/consensus/sdk/replicated"
)

func main() {
	replicated.Planted = os.Args[1]
	start := variants[os.Args[1]]
	if start == nil {
		start = newAlgorithm
	}
	sdk.Serve(replicated.New(replicated.Config[message]{Name: "planted", Version: "0.1.0", Capabilities: capabilities, New: start}))
}
`

// BuildPlugin builds a plugin in dir. Its argument names one of Bugs or SDKBugs; with any other it has no bug.
func BuildPlugin(ctx context.Context, dir string) (string, error) {
	declarations, err := variants()
	if err != nil {
		return "", err
	}
	path := filepath.Join(sdk, "leader.go")
	source, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	leader := string(source) + "\nvar Planted string\n"
	for _, b := range SDKBugs {
		if leader, err = b.plant(leader); err != nil {
			return "", err
		}
	}
	return build(ctx, dir, example, map[string]string{filepath.Join(example, "main.go"): pluginMain + declarations, path: leader}, "build")
}

// build runs a go command on a package, with other contents for some files, and returns the executable.
func build(ctx context.Context, dir, pkg string, contents map[string]string, command ...string) (string, error) {
	replacements := map[string]string{}
	for path, content := range contents {
		original, err := filepath.Abs(path)
		if err != nil {
			return "", err
		}
		replacements[original] = filepath.Join(dir, filepath.Base(path))
		if err := os.WriteFile(replacements[original], []byte(content), 0o644); err != nil {
			return "", err
		}
	}
	overlay, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "planted")
	encoded, err := json.Marshal(map[string]any{"Replace": replacements})
	if err != nil {
		return "", err
	}
	if err := os.WriteFile(overlay, encoded, 0o644); err != nil {
		return "", err
	}
	args := slices.Concat(command, []string{"-ldflags=-w", "-overlay", overlay, "-o", binary, pkg})
	if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the variants: %w\n%s", err, out)
	}
	return binary, nil
}
