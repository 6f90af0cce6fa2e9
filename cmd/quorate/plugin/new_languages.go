package plugin

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/plugins/examples"
)

// planRust copies the raft-rs backend, which takes its name from Cargo.toml.
func (p *project) planRust() error {
	sources, err := readTree(examples.Source, "rust")
	if err != nil {
		return err
	}
	example, named := `name = "raft-rs"`, "name = "+strconv.Quote(p.Name)
	isDependency := named != example && strings.Contains(sources["Cargo.lock"], named)
	if isDependency || slices.Contains([]string{"build", "deps", "examples", "incremental"}, p.Name) {
		return cli.Usagef("the name %s is taken by Cargo or by a dependency; try my-%[1]s", p.Name)
	}
	p.next = []string{"cargo build --release", "quorate plugin verify target/release/" + p.Name + " --level 3"}
	for name, content := range sources {
		if !strings.HasPrefix(name, "sdk/") {
			p.files[name] = strings.Replace(content, example, named, 1)
		}
	}
	return p.render("new/rust/*")
}

// rustSDK returns the crate quorate-plugin.
func rustSDK() (files, error) {
	sdk, err := readTree(examples.Source, "rust/sdk")
	sdk["proto/consensus.proto"] = consensuspb.Source // a symbolic link in the repository, which a module's zip file omits
	return sdk, err
}

// planPython copies the Raft or the store's driver that speaks lines.
func (p *project) planPython() error {
	example, readme := "py-raft", "new/python/README.md.tmpl"
	p.Executable = "raft.py"
	p.next = []string{
		"quorate plugin simulate ./raft.py --effort 0.1",
		"quorate plugin verify ./raft.py --lines --level 3 --quick --topics require --parallel 4",
	}
	if p.store {
		example, readme = "py-store", "new/python-store/README.md.tmpl"
		p.Executable = "store.py"
		p.next = []string{`quorate plugin test-store ./store.py --options '{"path": "logs.db"}'`}
	}
	source, err := examples.Source.ReadFile("lines/" + p.Executable)
	if err != nil {
		return err
	}
	const format = "docs/plugins/lines.md"
	adapt := strings.NewReplacer(strconv.Quote(example), strconv.Quote(p.Name), format, path.Join(pythonFolder, format))
	p.files[p.Executable] = adapt.Replace(string(source))
	return p.render(readme, "new/python/manual.part")
}

// pythonFolder holds only the manual, because a program that speaks lines needs no SDK.
const pythonFolder = "manual"

func noSDK() (files, error) { return files{}, nil }

// formerPython is the carried folder of a Python project from release 06776868, which serves gRPC by itself.
var formerPython = carried{
	folder:      "proto",
	sources:     func() (files, error) { return files{"consensus.proto": consensuspb.Source}, nil },
	afterUpdate: []string{"./run.sh"},
}
