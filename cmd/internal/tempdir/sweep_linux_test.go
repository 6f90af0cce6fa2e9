//go:build !portable

package tempdir

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestUnmounts(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("mounting requires root")
	}
	t.Setenv("TMPDIR", t.TempDir())
	f, err := New("quorate-test-")
	if err != nil {
		t.Fatal(err)
	}
	inner := filepath.Join(f.Dir, "a", "b")
	if err := os.MkdirAll(inner, 0o700); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", inner).CombinedOutput(); err != nil {
		if err := f.Remove(); err != nil {
			t.Error(err)
		}
		t.Skipf("nothing can be mounted here: %s", out)
	}
	if err := f.Remove(); err != nil {
		t.Fatal(err)
	}
	table, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil || strings.Contains(string(table), f.Dir) {
		t.Errorf("the tmpfs is still mounted: %v", err)
	}
}

func TestProcessIsRecognisedRightAfterItsStart(t *testing.T) {
	f := &Folder{Dir: t.TempDir()}
	for range 200 {
		cmd := sleeper(f)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		environment := environmentOf(fmt.Sprint("/proc/", cmd.Process.Pid))
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait() // it was killed
		if !strings.Contains(environment, f.Env()) {
			t.Fatalf("its environment of %d bytes lacks %s", len(environment), f.Env())
		}
	}
}
