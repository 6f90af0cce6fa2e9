//go:build integration

package service

import (
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

// The output of `make package` installs, runs as its unit specifies, and keeps the data when it is removed.
func TestPackage(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("SKIPPED, and so not tested: the packages, which only root can install")
	}
	for _, program := range []string{"dpkg", "ip", "make"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED, and so not tested: the packages (missing %s)", program)
		}
	}
	run(t, "make", "-C", "../..", "package", "VERSION=v9.8.7")       // install.sh expects this version
	t.Cleanup(func() { must(t, os.RemoveAll("../../bin/package")) }) // these packages must not be mistaken for a release
	for _, kind := range []string{"*.deb", "*.tar.gz"} {
		t.Run(kind, func(t *testing.T) {
			found, err := filepath.Glob("../../bin/package/" + kind)
			must(t, err)
			if len(found) != 1 {
				t.Fatalf("make package built %v", found)
			}
			root := t.TempDir()
			must(t, os.Chmod(root, 0o755)) // the node has a user of its own
			cmd := exec.Command("sh", "testdata/install.sh", found[0], root)
			cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			stripped(t, filepath.Join(root, "usr/bin/quorate"))
			stripped(t, filepath.Join(root, "usr/libexec/quorate/quorate"))
		})
	}
}

// stripped checks a binary, if it is still installed.
func stripped(t *testing.T, path string) {
	f, err := elf.Open(path)
	if os.IsNotExist(err) {
		return
	}
	must(t, err)
	defer f.Close()
	if f.Section(".symtab") != nil || f.Section(".debug_info") != nil {
		t.Errorf("%s is not stripped", path)
	}
}
