//go:build integration

package service

import (
	"debug/elf"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// The output of `make package` installs, runs as its unit specifies, and keeps the data when it is removed. The .deb
// also runs a cluster and switches its backend.
//
//test:dist
func TestPackage(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("SKIPPED, and so not tested: the packages, which only root can install")
	}
	for _, program := range []string{"dpkg", "rpm", "ip", "make"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED, and so not tested: the packages (missing %s)", program)
		}
	}
	run(t, "make", "-C", "../..", "package", "VERSION=v9.8.7")               // install.sh expects this version
	t.Cleanup(func() { must.NoError(t, os.RemoveAll("../../bin/package")) }) // these packages must not be mistaken for a release
	for _, kind := range []string{"*.deb", "*.rpm", "*.tar.gz"} {
		t.Run(kind, func(t *testing.T) {
			found, err := filepath.Glob("../../bin/package/" + kind)
			must.NoError(t, err)
			if len(found) != 1 {
				t.Fatalf("make package built %v", found)
			}
			root := t.TempDir()
			must.NoError(t, os.Chmod(root, 0o755)) // the node has a user of its own
			cmd := exec.Command("sh", "testdata/install.sh", found[0], root)
			cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			if kind == "*.tar.gz" { // the packages have been removed again; install.sh looked at their manuals
				checkManual(t, filepath.Join(root, "usr/share/doc/quorate"))
			}
			stripped(t, filepath.Join(root, "usr/bin/quorate"))
		})
	}
}

//test:dist
func TestPackagedManual(t *testing.T) {
	dir := t.TempDir()
	run(t, "sh", "-c", `cd ../.. && tools/package/docs.sh "$0"`, dir)
	checkManual(t, dir)
}

var (
	relativeLink = regexp.MustCompile(`\]\(([^:)#]+)(#[^)]*)?\)`)
	// goListing matches code, in which the call of a generic function looks like a link.
	goListing = regexp.MustCompile("(?ms)^```go\\b.*?^```")
)

// checkManual expects the operator's pages, no test fixture, and no link that leads nowhere.
func checkManual(t *testing.T, dir string) {
	manual := os.DirFS(dir)
	for _, name := range []string{"security.md", "guarantees.md", "service.md", "alerts.yaml", "quorate.yaml"} {
		if _, err := fs.Stat(manual, name); err != nil {
			t.Errorf("the manual is incomplete: %v", err)
		}
	}
	must.NoError(t, fs.WalkDir(manual, ".", func(name string, _ fs.DirEntry, err error) error {
		if strings.Contains(name, "_test.") {
			t.Errorf("the manual has the test fixture %s", name)
		}
		if err != nil || path.Ext(name) != ".md" {
			return err
		}
		page, err := fs.ReadFile(manual, name)
		for _, link := range relativeLink.FindAllStringSubmatch(goListing.ReplaceAllString(string(page), ""), -1) {
			if _, err := fs.Stat(manual, path.Join(path.Dir(name), link[1])); err != nil {
				t.Errorf("%s links to a file outside the manual: %v", name, err)
			}
		}
		return err
	}))
}

// stripped checks a binary, if it is still installed.
func stripped(t *testing.T, file string) {
	f, err := elf.Open(file)
	if os.IsNotExist(err) {
		return
	}
	must.NoError(t, err)
	defer f.Close()
	if f.Section(".symtab") != nil || f.Section(".debug_info") != nil {
		t.Errorf("%s is not stripped", file)
	}
}
