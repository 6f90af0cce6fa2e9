package plugin

import (
	"path"
	"strconv"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/plugins/examples"
)

// copyLibrary copies the example that wraps Dragonboat. In this repository, a build constraint hides the files that
// import Dragonboat, which keeps it out of Quorate's go.mod.
func (p *project) copyLibrary() error {
	if p.Name == "internal" { // the executable would have the name of a folder
		return cli.Usagef("the name %s is taken by Go; try my-%[1]s", p.Name)
	}
	p.addReplicatedSteps()
	sources, err := readTree(examples.Source, "library")
	if err != nil {
		return err
	}
	rename := strings.NewReplacer(
		"//go:build ignore\n\n", "",
		quorateModule+"/plugins/examples/library", p.Module,
		`name = "dragonboat"`, "name = "+strconv.Quote(p.Name),
		"// Command dragonboat ", "// Command "+p.Name+" ",
	)
	for name, content := range sources {
		if path.Ext(name) == ".go" {
			p.files[name] = rename.Replace(content)
		}
	}
	modules, err := modfile.Parse("library.mod", []byte(sources["library.mod"]), nil)
	if err != nil {
		return err
	}
	p.requires, p.files["go.sum"] = modules.Require, sources["library.sum"]
	return p.render("new/go/*", "new/library/*")
}
