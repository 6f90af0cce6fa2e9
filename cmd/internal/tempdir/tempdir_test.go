package tempdir

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// holdKey makes this program create a folder with a frozen process and a file, and wait to be killed.
const holdKey = "QUORATE_TEST_HOLD_SCRATCH"

func TestMain(m *testing.M) {
	switch {
	case len(os.Args) == 3 && os.Args[1] == Command:
		if err := Sweep(os.Args[2], os.Stdin); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	case os.Getenv(holdKey) != "":
		hold()
	}
	os.Exit(m.Run())
}

func hold() {
	f, err := New("quorate-test-")
	if err == nil {
		err = os.WriteFile(filepath.Join(f.Dir, "file"), []byte("data"), 0o600)
	}
	if err != nil {
		panic(err)
	}
	cmd := sleeper(f)
	if err := cmd.Start(); err != nil {
		panic(err)
	}
	if err := cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		panic(err)
	}
	_, _ = fmt.Fprintln(os.Stdout, f.Dir, cmd.Process.Pid) // the parent detects a failed write
	select {}
}

// sleeper starts a process that belongs to the folder.
func sleeper(f *Folder) *exec.Cmd {
	cmd := exec.Command("sleep", "600")
	cmd.Env = append(os.Environ(), f.Env())
	return cmd
}

// started runs the holder and returns its folder and its process.
func started(t *testing.T) (holder *exec.Cmd, dir string, pid int) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), holdKey+"=1", "TMPDIR="+t.TempDir())
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	fields := strings.Fields(line)
	if err != nil || len(fields) != 2 {
		t.Fatalf("got holder output %q, %v, want a directory and a pid", line, err)
	}
	if pid, err = strconv.Atoi(fields[1]); err != nil {
		t.Fatal(err)
	}
	return cmd, fields[0], pid
}

func TestKilled(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("finding processes requires /proc")
	}
	holder, dir, pid := started(t)
	if err := holder.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = holder.Wait() // it was killed
	must.Eventually(t, "the folder of a command that was killed is gone", func() bool {
		_, err := os.Stat(dir)
		return os.IsNotExist(err)
	})
	must.Eventually(t, "its frozen process is gone", func() bool { return !runs(pid) })
}

// runs reports whether a process exists and is not a zombie.
func runs(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

func TestRemove(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("finding processes requires /proc")
	}
	t.Setenv("TMPDIR", t.TempDir())
	f, err := New("quorate-test-")
	if err != nil {
		t.Fatal(err)
	}
	other, err := New("quorate-test-")
	if err != nil {
		t.Fatal(err)
	}
	mine, theirs := sleeper(f), sleeper(other)
	for _, cmd := range []*exec.Cmd{mine, theirs} {
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
	}
	ended := make(chan struct{})
	go func() {
		_ = mine.Wait() // it is killed
		close(ended)
	}()
	if err := f.Remove(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(f.Dir); !os.IsNotExist(err) {
		t.Errorf("the folder is still there: %v", err)
	}
	<-ended
	if !runs(theirs.Process.Pid) {
		t.Error("a process of another folder was killed, too")
	}
	go func() { _ = theirs.Wait() }() // it is killed, too
	if err := other.Remove(); err != nil {
		t.Error(err)
	}
}

func TestTemporaryFilesGoWithTheFolder(t *testing.T) {
	outer := filepath.Join(t.TempDir(), strings.Repeat("long", 30))
	if err := os.Mkdir(outer, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", outer)
	f, err := Enter("quorate-test-")
	if err != nil {
		t.Fatal(err)
	}
	inner := os.TempDir()
	socket, err := net.Listen("unix", filepath.Join(inner, "socket"))
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if err := f.Remove(); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(outer); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	if _, err := os.Lstat(inner); !os.IsNotExist(err) || os.TempDir() != outer {
		t.Errorf("%s is still there (%v), or TMPDIR is still %s", inner, err, os.TempDir())
	}
}

func TestNothingIsRemovedWhileSomethingStaysMounted(t *testing.T) {
	dir := t.TempDir()
	err := removeTree(dir, func(string) error { return os.ErrPermission })
	if _, gone := os.Stat(dir); err == nil || gone != nil {
		t.Errorf("got %v, and the folder: %v", err, gone)
	}
}
