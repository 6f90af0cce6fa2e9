package plugin

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"

	"github.com/quorate/quorate/test/must"
)

// goList returns the distinct lines that go list prints. It may download the modules that go.sum names, because building
// this package does not fetch all of them.
func goList(t *testing.T, dir string, args ...string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list", "-mod=readonly"}, args...)...)
	var stderr strings.Builder
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "GOWORK=off"), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list in %s: %v; if a module is missing, add it to transitive:\n%s", dir, err, &stderr)
	}
	lines := strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' })
	slices.Sort(lines)
	return slices.Compact(lines)
}

func TestCopiesAreCurrent(t *testing.T) {
	all, err := ownSources()
	must.NoError(t, err)
	for name, content := range all {
		original, err := os.ReadFile(filepath.Join(repository, name))
		must.NoError(t, err)
		if content != string(original) {
			t.Errorf("%s has changed: run go generate ./cmd/quorate/plugin", name)
		}
	}
}

func TestGoSDKHasEveryPackageAndNoTest(t *testing.T) {
	sdk, err := goSDK()
	must.NoError(t, err)
	must.NoError(t, fs.WalkDir(os.DirFS(repository), "consensus", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.Name() == "testdata" || d.Name() == "rpcdoc":
			return fs.SkipDir
		case strings.HasSuffix(name, "_test.go"):
			if sdk[name] != "" {
				t.Errorf("the SDK has the test %s", name)
			}
		case filepath.Ext(name) == ".go" && sdk[name] == "":
			t.Errorf("the SDK lacks %s: add its folder to consensus/source.go", name)
		}
		return nil
	}))
}

// Go finds every import and embedded file of the project and of the whole SDK with go.mod and go.sum as they are written,
// and needs every module that they require. test/thirdparty compiles the projects.
func TestGoProjectIsComplete(t *testing.T) {
	for _, args := range []string{"mine", "mine --replicated"} {
		dir, err := runPluginNew(t, args)
		must.NoError(t, err)
		needed := goList(t, dir, "-deps", "-test", "-f", "{{with .Module}}{{.Path}}{{end}}", "./...", quorateModule+"/...")
		content, err := os.ReadFile(filepath.Join(dir, "go.mod"))
		must.NoError(t, err)
		mod, err := modfile.Parse("go.mod", content, nil)
		must.NoError(t, err)
		for _, r := range mod.Require {
			if !slices.Contains(needed, r.Mod.Path) {
				t.Errorf("%s: nothing needs %s: remove it from transitive", args, r.Mod.Path)
			}
		}
		if len(mod.Replace) != 1 || mod.Replace[0].New.Path != "./third_party/quorate" {
			t.Errorf("%s: want one relative replacement:\n%s", args, content)
		}
	}
}

func TestGoProjectOnACheckout(t *testing.T) {
	checkout := filepath.Join(t.TempDir(), "my checkout")
	must.NoError(t, os.Mkdir(checkout, 0o755))
	must.NoError(t, os.WriteFile(filepath.Join(checkout, "go.mod"), []byte("module "+quorateModule+"\n"), 0o644))
	p := project{Name: "mine", language: "go", Source: checkout, files: files{}}
	must.NoError(t, p.plan())
	mod, err := modfile.Parse("go.mod", []byte(p.files["go.mod"]), nil)
	must.NoError(t, err)
	if len(mod.Replace) != 1 || mod.Replace[0].New.Path != checkout || p.files[goFolder+"/go.mod"] != "" {
		t.Errorf("want the checkout and no copy of the SDK; go.mod is:\n%s", p.files["go.mod"])
	}
}
