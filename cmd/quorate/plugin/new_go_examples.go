package plugin

import (
	"path"
	"strconv"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/plugins/examples"
)

// copyLibrary copies the example that wraps Dragonboat.
func (p *project) copyLibrary() error {
	if p.Name == "internal" { // the executable would have the name of a folder
		return cli.Usagef("the name %s is taken by Go; try my-%[1]s", p.Name)
	}
	p.addReplicatedSteps()
	return p.copyWithModules("library", "dragonboat")
}

// copyStore copies the example on PostgreSQL.
func (p *project) copyStore() error {
	p.Executable = p.Name
	p.next = append(p.next, "go build -o "+p.Name+" .", "cat README.md # how to start PostgreSQL, and verify the backend on it")
	return p.copyWithModules("store", "pglog")
}

// copyWithModules copies an example that needs modules of its own, and gives the project's name to its backend. In this
// repository, a build constraint hides the files that import those modules, which keeps them out of Quorate's go.mod.
func (p *project) copyWithModules(example, backend string) error {
	sources, err := readTree(examples.Source, example)
	if err != nil {
		return err
	}
	rename := strings.NewReplacer(
		"//go:build ignore\n\n", "",
		quorateModule+"/plugins/examples/"+example, p.Module,
		"name = "+strconv.Quote(backend), "name = "+strconv.Quote(p.Name),
		"// Command "+backend+" ", "// Command "+p.Name+" ",
	)
	for name, content := range sources {
		if ext := path.Ext(name); ext != ".mod" && ext != ".sum" {
			p.files[name] = rename.Replace(content)
		}
	}
	modules, err := modfile.Parse(example+".mod", []byte(sources[example+".mod"]), nil)
	if err != nil {
		return err
	}
	p.requires, p.files["go.sum"] = modules.Require, sources[example+".sum"]
	return p.render("new/go/*", "new/"+example+"/*")
}
