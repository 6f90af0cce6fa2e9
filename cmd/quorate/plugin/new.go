package plugin

import (
	"cmp"
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/server"
)

// project is a plugin that is about to be written. Templates use the exported fields.
type project struct {
	Name     string // my-raft
	dir      string
	language string

	// Go only.
	Package    string // myraft
	Executable string
	Module     string // example.org/my-raft
	Version    string // the Quorate version that the module requires
	Source     string // the directory of Quorate's repository; empty for a released version

	files map[string]string // content by slash-separated path
	next  []string          // the commands that build and verify it
}

// projectLanguages has, for each language, the function that adds its sources to a project.
var projectLanguages = map[string]func(*project) error{
	"go":     (*project).planGo,
	"python": (*project).planPython,
	"rust":   (*project).planRust,
}

func newScaffold() *cobra.Command {
	p := project{files: map[string]string{}}
	cmd := &cobra.Command{
		Use:   "new NAME",
		Short: "Create a project with a working backend as a starting point",
		Long: `Create a project with a working backend as a starting point.

  go      a single node with a log on one disk, and a test that runs the conformance kit
  rust    a replicated backend on tikv's raft-rs, and a crate with everything but the algorithm
  python  a single node with a log on one disk`,
		Example: `  quorate plugin new my-raft
  quorate plugin new my-raft --language rust
  quorate plugin new my-raft --module example.com/team/my-raft --dir ~/src/my-raft`,
		Args: cli.Arguments(1, 1),
	}
	f := cmd.Flags()
	f.StringVar(&p.language, "language", "go", "go, rust or python")
	f.StringVar(&p.dir, "dir", "", "the `directory` to create (default ./NAME)")
	f.StringVar(&p.Module, "module", "", "Go only: the module's `path` (default example.org/NAME)")
	f.StringVar(&p.Source, "source", "", "Go only: the `directory` of Quorate's repository, to build the module against it (default: found from within the repository)")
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
		fmt.Fprintf(cmd.OutOrStdout(), "%s is a %s with a working backend. Next:\n\n  cd %s\n  %s\n", p.dir, kind, p.dir, strings.Join(p.next, "\n  "))
		return nil
	}
	return cmd
}

// pluginName matches valid backend names, which must work as a file name, a directory name and a config value.
var pluginName = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)

func (p *project) validate() error {
	if err := cli.OneOf("language", p.language, slices.Sorted(maps.Keys(projectLanguages))...); err != nil {
		return err
	}
	if p.language != "go" && (p.Module != "" || p.Source != "") {
		return cli.Usagef("--module and --source apply only to Go; a %s project is self-contained", p.language)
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

//go:embed new
var templateFiles embed.FS

// plan collects the files in memory, so that a refused project leaves nothing behind.
func (p *project) plan() error {
	if err := projectLanguages[p.language](p); err != nil {
		return err
	}
	templates, err := template.ParseFS(templateFiles, "new/"+p.language+"/*.tmpl")
	if err != nil {
		return err
	}
	for _, t := range templates.Templates() {
		var content strings.Builder
		if err := t.Execute(&content, p); err != nil {
			return err
		}
		p.files[strings.TrimSuffix(t.Name(), ".tmpl")] = content.String()
	}
	return nil
}

// addTree adds the files under root, with the names and contents that adapt returns.
func (p *project) addTree(source fs.FS, root string, adapt func(name, content string) (string, string)) error {
	return fs.WalkDir(source, root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		original, err := fs.ReadFile(source, path)
		if err != nil {
			return err
		}
		name, content := adapt(strings.TrimPrefix(path, root+"/"), string(original))
		p.files[name] = content
		return nil
	})
}

func (p *project) write() error {
	for name, content := range p.files {
		path, mode := filepath.Join(p.dir, filepath.FromSlash(name)), fs.FileMode(0o644)
		if filepath.Ext(name) == ".sh" {
			mode = 0o755
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(content), mode); err != nil {
			return err
		}
	}
	return nil
}
