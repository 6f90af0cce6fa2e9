package plugin

import (
	"embed"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/consensus/sdk"
	pages "github.com/quorate/quorate/docs/plugins"
)

//go:generate sh -c "cd ../../.. && for f in LICENSE go.mod go.sum plugins/README.md; do cp ${DOLLAR}f cmd/quorate/plugin/copies/${DOLLAR}f.txt; done"

// copies holds the files that go:embed cannot reach, because they are in no package. Their names end in .txt, since a
// go.mod would start another module.
//
//go:embed copies
var copies embed.FS

// ownSources returns the files of this repository that projects carry, by their paths in it.
func ownSources() (files, error) {
	copied, err := readTree(copies, "copies")
	if err != nil {
		return nil, err
	}
	all := files{}
	for name, content := range copied {
		all[strings.TrimSuffix(name, ".txt")] = content
	}
	for folder, source := range map[string]fs.FS{
		"consensus":               consensus.Source,
		"consensus/consensustest": consensustest.Source,
		"consensus/host":          host.Source,
		"consensus/sdk":           sdk.Source,
		"docs/plugins":            pages.Source,
	} {
		found, err := readTree(source, ".")
		if err != nil {
			return nil, err
		}
		for name, content := range found {
			if name = path.Join(folder, name); isCarried(name) {
				all[name] = content
			}
		}
	}
	return all, nil
}

// isCarried reports whether a project needs an embedded file. It needs no tests and no generators.
func isCarried(name string) bool {
	return slices.Contains([]string{".go", ".md", ".proto"}, path.Ext(name)) &&
		!strings.HasSuffix(name, "_test.go") && !strings.Contains(name, "/testdata/") && !strings.Contains(name, "/rpcdoc/")
}
