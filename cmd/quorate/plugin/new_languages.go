package plugin

import (
	"bytes"
	"cmp"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/plugins/examples"
	"github.com/quorate/quorate/plugins/solo"
)

// planRust copies the raft-rs backend and its SDK. The backend takes its name from
// Cargo.toml.
func (p *project) planRust() error {
	lock, err := examples.Source.ReadFile("rust/Cargo.lock")
	if err != nil {
		return err
	}
	example, named := `name = "raft-rs"`, "name = "+strconv.Quote(p.Name)
	isDependency := named != example && bytes.Contains(lock, []byte(named))
	if isDependency || slices.Contains([]string{"build", "deps", "examples", "incremental"}, p.Name) {
		return cli.Usagef("the name %s is taken by Cargo or by a dependency; try my-%[1]s", p.Name)
	}
	p.next = []string{"cargo build --release", "quorate plugin verify target/release/" + p.Name + " --level 3"}
	p.files["sdk/proto/consensus.proto"] = consensuspb.Source
	return p.addTree(examples.Source, "rust", func(name, content string) (string, string) {
		return name, strings.Replace(content, example, named, 1)
	})
}

var pythonPackage = regexp.MustCompile(`\bpysolo\b`)

// planPython copies the Python example. Its package is always called backend, because
// the project's name could shadow a module that it imports.
func (p *project) planPython() error {
	p.next = []string{"./run.sh", "quorate plugin verify build/quorate-" + p.Name + " --level 1"}
	p.files["proto/consensus.proto"] = consensuspb.Source
	rename := strings.NewReplacer("python-solo", p.Name, "../../../consensus/consensuspb", "proto")
	return p.addTree(examples.Source, "python", func(name, content string) (string, string) {
		return pythonPackage.ReplaceAllString(name, "backend"), rename.Replace(pythonPackage.ReplaceAllString(content, "backend"))
	})
}

var (
	soloPackage = regexp.MustCompile(`(?m)^((?:// P|p)ackage) solo\b`)
	soloWord    = regexp.MustCompile(`\bsolo\b`)
)

// planGo copies solo into a module of its own.
func (p *project) planGo() error {
	p.Package = strings.ReplaceAll(p.Name, "-", "")
	if token.IsKeyword(p.Package) || slices.Contains([]string{"main", "init", "sdk"}, p.Package) {
		return cli.Usagef("the name %s is taken by Go or by a dependency; try my-%[1]s", p.Name)
	}
	p.Module = cmp.Or(p.Module, "example.org/"+p.Name)
	if err := p.findQuorate(cli.Version()); err != nil {
		return err
	}
	if p.Executable = p.Name; p.Name == p.Package {
		p.Executable = "quorate-" + p.Name // the package's directory has the plain name
	}
	p.next = []string{"go mod tidy", "go test ./...", "go build -o " + p.Executable + " .", "quorate plugin verify ./" + p.Executable + " --level 1"}
	err := p.addTree(solo.Source, ".", func(name, content string) (string, string) {
		content = soloPackage.ReplaceAllString(content, "$1 "+p.Package)
		return path.Join(p.Package, strings.Replace(name, "solo", p.Package, 1)), soloWord.ReplaceAllString(content, p.Name)
	})
	delete(p.files, path.Join(p.Package, "source.go"))
	return err
}

// findQuorate decides which Quorate the module depends on: a version for a release, or the source tree for a local
// build. A commit's pseudo-version is the last resort, because the commit may never have been published.
func (p *project) findQuorate(version string) error {
	p.Version = "v0.0.0"
	if p.Source == "" && released.MatchString(version) && !untagged.MatchString(version) {
		p.Version = version
		return nil
	}
	if p.Source == "" {
		dir, err := os.Getwd()
		if err != nil {
			return err
		}
		for ; !isQuorate(dir); dir = filepath.Dir(dir) {
			switch {
			case dir != filepath.Dir(dir):
			case pseudoVersion.MatchString(version):
				p.Version = version
				return nil
			default:
				return cli.Usagef("this binary is not a release, so the module needs Quorate's repository: name its directory with --source")
			}
		}
		p.Source = dir
	}
	var err error
	if p.Source, err = filepath.Abs(p.Source); err == nil && !isQuorate(p.Source) {
		return cli.Usagef("%s is not the directory of Quorate's repository", p.Source)
	}
	return err
}

var (
	released = regexp.MustCompile(`^v\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$`)
	// untagged matches the commit at the end of a version from Go, git describe or the Makefile.
	untagged      = regexp.MustCompile(`[-.]g?[0-9a-f]{7,}$`)
	pseudoVersion = regexp.MustCompile(`[-.]\d{14}-[0-9a-f]{12}$`)
)

func isQuorate(dir string) bool {
	content, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	return err == nil && bytes.HasPrefix(content, []byte("module "+quorateModule+"\n"))
}

const quorateModule = "github.com/quorate/quorate"
