package plugin

import (
	"regexp"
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

var pythonPackage = regexp.MustCompile(`\bpysolo\b`)

// planPython copies the Python example. Its package is always called backend, because
// the project's name could shadow a module that it imports.
func (p *project) planPython() error {
	sources, err := readTree(examples.Source, "python")
	if err != nil {
		return err
	}
	p.next = []string{"./run.sh", "quorate plugin verify build/quorate-" + p.Name + " --level 1"}
	rename := strings.NewReplacer("python-solo", p.Name, "../../../consensus/consensuspb", "proto")
	for name, content := range sources {
		p.files[pythonPackage.ReplaceAllString(name, "backend")] = rename.Replace(pythonPackage.ReplaceAllString(content, "backend"))
	}
	return p.render("new/python/*")
}

// pythonSDK returns the service definition. Everything else in a Python project belongs to its author.
func pythonSDK() (files, error) { return files{"consensus.proto": consensuspb.Source}, nil }
