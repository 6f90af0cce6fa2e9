package plugindevserver

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/internal/checksum"
)

// module is a directory with the main package of a plugin.
type module struct{ dir string }

// executable is the result of building a module.
type executable struct{ path, sha256 string }

// check verifies that there is something to build.
func (m module) check(ctx context.Context) error {
	out, err := m.goCommand(ctx, "list", "-e", "-f", "{{.Name}}", ".").CombinedOutput()
	name := string(bytes.TrimSpace(out))
	switch {
	case err != nil:
		return fmt.Errorf("%s is not in a Go module: %w\n%s", m.dir, err, name)
	case name != "main" && name != "": // without a name it does not parse, which the build reports more clearly
		return fmt.Errorf("%s holds package %s: name the directory of the plugin's main package", m.dir, name)
	default:
		return nil
	}
}

// build builds the module into a file in dir. The error is the compiler's output. It leaves out version control
// information, which would make the same source produce a different file.
func (m module) build(ctx context.Context, dir string) (executable, error) {
	path := filepath.Join(dir, "draft")
	cmd := m.goCommand(ctx, "build", "-buildvcs=false", "-o", path, ".")
	if out, err := cmd.CombinedOutput(); err != nil {
		return executable{}, fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, bytes.TrimSpace(out))
	}
	sum, err := checksum.File(path)
	if err != nil {
		return executable{}, err
	}
	// Name the file after its checksum, so that running nodes keep the previous build.
	built := executable{path: filepath.Join(dir, "plugin-"+sum[:12]), sha256: sum}
	return built, os.Rename(path, built.path)
}

// localPackages prints the directories of packages that the user may edit: those of the module, and of
// modules that a replace directive takes from a directory.
const localPackages = `{{with .Module}}{{if or .Main (and .Replace (not .Replace.Version))}}{{$.Dir}}{{end}}{{end}}`

// sources returns the directories that the module is built from. The list may be
// incomplete if the module does not parse.
func (m module) sources(ctx context.Context) ([]string, error) {
	out, err := m.goCommand(ctx, "list", "-e", "-deps", "-f", localPackages, ".").Output()
	if err != nil {
		return nil, fmt.Errorf("list the sources of %s: %w", m.dir, err)
	}
	dirs := append(strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), m.dir)
	slices.Sort(dirs)
	return slices.Compact(dirs), nil
}

func (m module) goCommand(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = m.dir
	return cmd
}
