package plugin

import (
	"cmp"
	"embed"
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/spf13/cobra"
	"golang.org/x/mod/modfile"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/core/node/outputfile"
)

// project is a plugin that is about to be written. Templates use the exported fields.
type project struct {
	Name       string // my-raft
	Executable string // the file that a broker runs
	dir        string
	language   string
	replicated bool
	library    bool
	store      bool

	// Go only.
	Package string // myraft; empty for a replicated backend, which is one main package
	Module  string // example.org/my-raft
	Source  string // the directory of Quorate's repository; empty if the project carries the SDK

	files    files
	requires []*modfile.Require // Go modules besides those of the SDK
	next     []string           // the commands that build and verify it
}

// language says how to write a project in one programming language.
type language struct {
	plan func(*project) error // adds the author's files
	sdk  carried
}

var languages = map[string]language{
	"go":     {(*project).planGo, carried{folder: goFolder, sources: goSDK, afterUpdate: []string{"go mod tidy", "go test ./..."}}},
	"python": {(*project).planPython, carried{folder: pythonFolder, sources: noSDK}},
	"rust":   {(*project).planRust, carried{folder: "sdk", sources: rustSDK, afterUpdate: []string{"cargo build --release"}}},
}

func newScaffold() *cobra.Command {
	p := project{files: files{}}
	cmd := &cobra.Command{
		Use:   "new NAME",
		Short: "Create a project with a working backend as a starting point",
		Long: `Create a project with a working backend as a starting point.

  go               a single node with a log on one disk, and a test that runs the conformance kit
  go --replicated  a replicated backend whose algorithm is one file, and the same test
  go --library     a replicated backend on the library Dragonboat, and glue that fits other libraries
  go --store       a backend that keeps its logs in PostgreSQL, and needs no consensus algorithm
  rust             a replicated backend on tikv's raft-rs, and a crate with everything but the algorithm
  python           a replicated backend: Raft in one file, which speaks lines of JSON
  python --store   a store's driver in one file, on SQLite

The project carries a copy of what it needs from Quorate, so it builds in any directory and on
any machine. "quorate plugin update-sdk" refreshes that copy.`,
		Example: `  quorate plugin new my-raft --language python
  quorate plugin new my-store --language python --store
  quorate plugin new my-raft --replicated
  quorate plugin new my-raft --library
  quorate plugin new my-store --store
  quorate plugin new my-raft
  quorate plugin new my-raft --language rust
  quorate plugin new my-raft --module example.com/team/my-raft --dir ~/src/my-raft`,
		Args: cli.Arguments(1, 1),
	}
	f := cmd.Flags()
	f.StringVar(&p.language, "language", "go", "go, rust or python")
	f.BoolVar(&p.replicated, "replicated", false, "start from a backend for several nodes; in Rust and Python that is always so")
	f.BoolVar(&p.library, "library", false, "Go only: start from a backend that wraps a consensus library, Dragonboat")
	f.BoolVar(&p.store, "store", false, "start from a backend on an external store: PostgreSQL in Go, or SQLite in Python")
	f.StringVar(&p.dir, "dir", "", "the `directory` to create (default ./NAME)")
	f.StringVar(&p.Module, "module", "", "Go only: the module's `path` (default example.org/NAME)")
	f.StringVar(&p.Source, "source", "", "Go only: build against the checkout of Quorate in this `directory`, instead of a copy of the SDK")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p.Name, p.dir, p.language = args[0], cmp.Or(p.dir, args[0]), strings.ToLower(strings.TrimSpace(p.language))
		if err := p.validate(); err != nil {
			return err
		}
		if err := p.plan(); err != nil {
			return err
		}
		if err := p.write(); err != nil {
			return err
		}
		kind := "project"
		if p.language == "go" {
			kind = "module"
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s is a %s with a working backend. %s", p.dir, kind, nextSteps(p.dir, p.next))
		return nil
	}
	return cmd
}

// nextSteps formats commands that are to be pasted into a shell and run in dir.
func nextSteps(dir string, commands []string) string {
	if dir != "." {
		commands = append([]string{"cd " + cli.ShellWord(dir)}, commands...)
	}
	return "Next:\n\n  " + strings.Join(commands, "\n  ") + "\n"
}

// pluginName matches valid backend names, which must work as a file name, a directory name and a config value.
var pluginName = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)

func (p *project) validate() error {
	if err := cli.OneOf("language", p.language, slices.Sorted(maps.Keys(languages))...); err != nil {
		return err
	}
	if p.language != "go" && (p.Module != "" || p.Source != "") {
		return cli.Usagef("--module and --source apply only to Go, not to %s", p.language)
	}
	if p.library && p.language != "go" {
		return cli.Usagef("--library applies only to Go, not to %s; the Rust project wraps the library raft-rs without it", p.language)
	}
	if p.library && p.replicated {
		return cli.Usagef("--library and --replicated are different projects: use --library to wrap a library, or --replicated to write an algorithm")
	}
	if p.store && p.language == "rust" {
		return cli.Usagef("--store applies only to Go and Python, not to %s", p.language)
	}
	if p.store && (p.library || p.replicated) {
		return cli.Usagef("--store is a project of its own, in which the database replicates: leave out --library and --replicated")
	}
	if !pluginName.MatchString(p.Name) || len(p.Name) > 40 {
		return cli.Usagef("%q is not a valid plugin name: use lower-case letters, digits and hyphens, starting with a letter", p.Name)
	}
	if _, taken := server.Backends[p.Name]; taken || p.Name == "external" {
		return cli.Usagef("the name %s is taken", p.Name)
	}
	if entries, err := os.ReadDir(p.dir); err == nil && len(entries) > 0 {
		return cli.Usagef("%s exists and is not empty", p.dir)
	}
	return nil
}

//go:embed all:new
var templateFiles embed.FS

// plan collects the files in memory, so that a refused project leaves nothing behind.
func (p *project) plan() error {
	l := languages[p.language]
	if err := l.plan(p); err != nil || p.Source != "" {
		return err
	}
	sdk, err := l.sdk.files(cli.Version())
	for name, content := range sdk {
		p.files[path.Join(l.sdk.folder, name)] = content
	}
	return err
}

// render adds a file for each .tmpl file that the patterns match. The other matches are parts for those to include.
func (p *project) render(patterns ...string) error {
	templates, err := template.ParseFS(templateFiles, patterns...)
	if err != nil {
		return err
	}
	for _, t := range templates.Templates() {
		if name, whole := strings.CutSuffix(t.Name(), ".tmpl"); whole {
			var content strings.Builder
			if err := t.Execute(&content, p); err != nil {
				return err
			}
			p.files[name] = content.String()
		}
	}
	return nil
}

func (p *project) write() error {
	return outputfile.NewDirectory(p.dir, outputfile.Public, p.files.entries())
}
