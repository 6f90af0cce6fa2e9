package plugin

import (
	"fmt"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

const quorateModule = "github.com/quorate/quorate"

// transitive lists the modules that the SDK's dependencies import. The SDK's own imports are read from its sources.
var transitive = []string{
	"github.com/fatih/color",
	"github.com/golang/protobuf",
	"github.com/hashicorp/yamux",
	"github.com/mattn/go-colorable",
	"github.com/mattn/go-isatty",
	"github.com/oklog/run",
	"golang.org/x/net",
	"golang.org/x/text",
	"google.golang.org/genproto/googleapis/rpc",
}

// goModule describes a go.mod file. It requires only what its sources need, at the versions in Quorate's go.mod.
type goModule struct {
	path   string
	own    files
	sdk    files              // nil for the SDK itself
	sdkDir string             // where the SDK is, as a replace directive names it
	others []*modfile.Require // required too, at these versions or Quorate's higher ones
}

func (m goModule) format() (string, error) {
	content, err := copies.ReadFile("copies/go.mod.txt")
	if err != nil {
		return "", err
	}
	pinned, err := modfile.ParseLax("go.mod", content, nil)
	if err != nil {
		return "", err
	}
	required, err := m.requirements(pinned.Require)
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf("module %s\n\ngo %s\n", modfile.AutoQuote(m.path), pinned.Go.Version)
	if m.sdk != nil {
		text += fmt.Sprintf("\nreplace %s => %s\n", quorateModule, modfile.AutoQuote(m.sdkDir))
		required = append(required, &modfile.Require{Mod: module.Version{Path: quorateModule, Version: "v0.0.0"}})
	}
	file, err := modfile.Parse("go.mod", []byte(text), nil)
	if err != nil {
		return "", err
	}
	file.SetRequireSeparateIndirect(required)
	file.Cleanup()
	return string(modfile.Format(file.Syntax)), nil
}

// requirements selects from pinned what the module needs.
func (m goModule) requirements(pinned []*modfile.Require) (required []*modfile.Require, err error) {
	direct, err := importedModules(m.own, slices.Concat(pinned, m.others))
	if err != nil {
		return nil, err
	}
	bySDK, err := importedModules(m.sdk, pinned)
	if err != nil {
		return nil, err
	}
	versions := map[string]string{}
	for _, r := range m.others {
		versions[r.Mod.Path] = r.Mod.Version
	}
	for _, r := range pinned {
		name := r.Mod.Path
		needed := direct[name] || bySDK[name] || slices.Contains(transitive, name) || versions[name] != ""
		if needed && semver.Compare(r.Mod.Version, versions[name]) > 0 {
			versions[name] = r.Mod.Version
		}
	}
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		required = append(required, &modfile.Require{Mod: module.Version{Path: name, Version: versions[name]}, Indirect: !direct[name]})
	}
	return required, nil
}

// importedModules returns the paths of those modules whose packages the Go files import.
func importedModules(sources files, modules []*modfile.Require) (map[string]bool, error) {
	known, imported := map[string]bool{}, map[string]bool{}
	for _, m := range modules {
		known[m.Mod.Path] = true
	}
	for name, content := range sources {
		if path.Ext(name) != ".go" {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, content, parser.ImportsOnly)
		if err != nil {
			return nil, err
		}
		for _, spec := range file.Imports {
			// A package belongs to the module with the longest matching path.
			for prefix := strings.Trim(spec.Path.Value, `"`); prefix != "."; prefix = path.Dir(prefix) {
				if known[prefix] {
					imported[prefix] = true
					break
				}
			}
		}
	}
	return imported, nil
}
