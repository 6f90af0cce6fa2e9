package plugin

import (
	"cmp"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/plugins/examples"
	"github.com/quorate/quorate/plugins/solo"
)

// goFolder holds the SDK in a Go project. The underscore keeps it apart from every plugin's name.
const goFolder = "third_party/quorate"

// planGo writes a module that builds as it is: its dependencies have the versions and checksums of this binary's.
func (p *project) planGo() error {
	p.Module = cmp.Or(strings.TrimSpace(p.Module), "example.org/"+p.Name)
	if err := module.CheckImportPath(p.Module); err != nil {
		return cli.Usagef("--module: %w", err)
	}
	if p.Module == quorateModule {
		return cli.Usagef("--module: %s is the path of the SDK; choose one of your own, such as example.org/%s", p.Module, p.Name)
	}
	if p.Source != "" {
		var err error
		if p.Source, err = findCheckout(p.Source); err != nil {
			return err
		}
		p.next = []string{"go mod tidy"} // the checkout may have other dependencies than this binary
	}
	copyExample := p.copySolo
	switch {
	case p.replicated:
		copyExample = p.copyReplicated
	case p.library:
		copyExample = p.copyLibrary
	case p.store:
		copyExample = p.copyStore
	}
	if err := copyExample(); err != nil {
		return err
	}
	return p.addModuleFiles(cmp.Or(p.Source, "./"+goFolder))
}

// copyReplicated copies the replicated example, which is one main package.
func (p *project) copyReplicated() error {
	p.addReplicatedSteps()
	sources, err := readTree(examples.Source, "replicated")
	if err != nil {
		return err
	}
	rename := strings.NewReplacer(`"replicated"`, strconv.Quote(p.Name), "// Command replicated ", "// Command "+p.Name+" ")
	for name, content := range sources {
		p.files[name] = rename.Replace(content)
	}
	return p.render("new/go/*", "new/replicated/*")
}

func (p *project) addReplicatedSteps() {
	p.Executable = p.Name
	p.next = append(p.next, "go build -o "+p.Name+" .", "quorate plugin verify ./"+p.Name+" --level 3 --quick --topics require --parallel 4")
}

var (
	soloPackage = regexp.MustCompile(`(?m)^((?:// P|p)ackage) solo\b`)
	soloWord    = regexp.MustCompile(`\bsolo\b`)
)

// copySolo copies solo into a package of its own.
func (p *project) copySolo() error {
	p.Package = strings.ReplaceAll(p.Name, "-", "")
	if token.IsKeyword(p.Package) || slices.Contains([]string{"main", "init", "sdk", "vendor", "testdata"}, p.Package) {
		return cli.Usagef("the name %s is taken by Go or by a dependency; try my-%[1]s", p.Name)
	}
	if p.Executable = p.Name; p.Name == p.Package {
		p.Executable = "quorate-" + p.Name // the package's directory has the plain name
	}
	p.next = append(p.next, "go test ./...", "go build -o "+p.Executable+" .", "quorate plugin verify ./"+p.Executable+" --level 1")
	sources, err := readTree(solo.Source, ".")
	if err != nil {
		return err
	}
	delete(sources, "source.go")
	for name, content := range sources {
		content = soloPackage.ReplaceAllString(content, "$1 "+p.Package)
		p.files[path.Join(p.Package, strings.Replace(name, "solo", p.Package, 1))] = soloWord.ReplaceAllString(content, p.Name)
	}
	return p.render("new/go/*", "new/solo/*")
}

// addModuleFiles adds go.mod and go.sum for the project's Go files. The SDK is in the directory replacement.
func (p *project) addModuleFiles(replacement string) error {
	sdk, err := goSDK()
	if err != nil {
		return err
	}
	if p.files["go.mod"], err = (goModule{path: p.Module, own: p.files, sdk: sdk, sdkDir: replacement, others: p.requires}).format(); err != nil {
		return err
	}
	sums, err := copies.ReadFile("copies/go.sum.txt") // a superset, which go mod tidy trims
	lines := slices.Sorted(strings.Lines(string(sums) + p.files["go.sum"]))
	p.files["go.sum"] = strings.Join(slices.Compact(lines), "")
	return err
}

// goSDK returns a module with Quorate's path and the packages below consensus.
func goSDK() (files, error) {
	sdk, err := ownSources()
	if err != nil {
		return nil, err
	}
	delete(sdk, "go.sum") // Go reads only the main module's
	sdk["go.mod"], err = goModule{path: quorateModule, own: sdk}.format()
	return sdk, err
}

// findCheckout returns the absolute path of dir, which must hold Quorate's module.
func findCheckout(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if content, err := os.ReadFile(filepath.Join(dir, "go.mod")); err != nil || modfile.ModulePath(content) != quorateModule {
		return "", cli.Usagef("%s is not the directory of Quorate's repository", dir)
	}
	return dir, nil
}
