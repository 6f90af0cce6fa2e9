//go:build linux && (amd64 || arm64)

package fsyncpause

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == Command {
		fmt.Fprintln(os.Stderr, Exec(os.Args[2:]))
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// behind starts a shell script behind a gate and returns the lines that it prints.
func behind(t *testing.T, script string) (*Gate, *exec.Cmd, <-chan string) {
	t.Helper()
	g, err := New()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0], g.Args("/bin/sh", "-c", script, "sh", filepath.Join(t.TempDir(), "file"))...)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := make(chan string, 10)
	go func() {
		for s := bufio.NewScanner(out); s.Scan(); {
			lines <- s.Text()
		}
		close(lines)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		g.Close()
	})
	if err := g.Ready(); err != nil {
		t.Skipf("SKIPPED, and so not tested: the sync gate: %v", err)
	}
	g.Shut()
	if _, err := stdin.Write([]byte("\n")); err != nil { // the script begins
		t.Fatal(err)
	}
	return g, cmd, lines
}

func next(t *testing.T, lines <-chan string) string {
	t.Helper()
	select {
	case line := <-lines:
		return line
	case <-time.After(time.Minute):
		t.Fatal("the program prints nothing")
		return ""
	}
}

func TestGate(t *testing.T) {
	g, _, lines := behind(t, `read x; echo one; dd if=/dev/zero of="$1" bs=4k count=1 conv=fdatasync 2>/dev/null; echo two; dd if=/dev/zero of="$1" bs=4k count=1 conv=fsync 2>/dev/null; echo three`)
	if got := next(t, lines); got != "one" {
		t.Fatalf("got %q before the first sync", got)
	}
	for deadline := time.Now().Add(time.Minute); g.Waiting() == 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the sync is not held back")
		}
	}
	select {
	case line := <-lines:
		t.Fatalf("the program printed %q while the gate was shut", line)
	case <-time.After(50 * time.Millisecond):
	}
	g.Open()
	if got := next(t, lines) + " " + next(t, lines); got != "two three" {
		t.Errorf("got %q once the gate was open", got)
	}
}

// The shell's children pass a gate that is shut for the shell, until one takes over its process.
func TestShutForOneProcess(t *testing.T) {
	g, cmd, lines := behind(t, `read x; sync="dd if=/dev/zero of=$1 count=1 conv=fsync status=none"; $sync; $sync; echo passed; exec $sync`)
	for g.Waiting() == 0 {
		time.Sleep(time.Millisecond)
	}
	g.ShutFor(cmd.Process.Pid)
	g.mu.Lock()
	g.passLocked(g.waiting[0]) // the first child came while the gate was shut for all
	g.waiting = nil
	g.mu.Unlock()
	if got := next(t, lines); got != "passed" {
		t.Fatalf("got %q", got)
	}
	for deadline := time.Now().Add(time.Minute); g.Waiting() == 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the sync of the process itself is not held back")
		}
	}
}

func TestDelay(t *testing.T) {
	const delay = 100 * time.Millisecond
	g, _, lines := behind(t, `read x; for i in 1 2 3; do dd if=/dev/zero of="$1" bs=4k count=1 conv=fsync 2>/dev/null; done; echo done`)
	for g.Waiting() == 0 {
		time.Sleep(time.Millisecond)
	}
	g.Delay(delay)
	began := time.Now()
	g.Open()
	if got, took := next(t, lines), time.Since(began); got != "done" || took < 2*delay {
		t.Errorf("got %q after %v, want done after two syncs of at least %v", got, took, delay)
	}
}

// A gate can be closed after its process was killed while a sync was held back.
func TestKilledAtTheGate(t *testing.T) {
	g, cmd, _ := behind(t, `read x; dd if=/dev/zero of="$1" bs=4k count=1 conv=fsync 2>/dev/null`)
	for g.Waiting() == 0 {
		time.Sleep(time.Millisecond)
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
}

func TestBypass(t *testing.T) {
	_, cmd, lines := behind(t, `read x; echo ready; read x`)
	next(t, lines)
	if how := Bypass(cmd.Process.Pid); how != "" {
		t.Errorf("Bypass = %q for an ordinary program, want an empty string", how)
	}
	f, err := os.OpenFile(filepath.Join(t.TempDir(), "file"), os.O_CREATE|os.O_WRONLY|os.O_SYNC, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	if how := Bypass(os.Getpid()); !strings.Contains(how, f.Name()) {
		t.Errorf("Bypass = %q, want the file that is open with O_SYNC", how)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	child := exec.Command("/bin/sh", "-c", "dd of="+f.Name()+" oflag=dsync 2>/dev/null; true")
	stdin, err := child.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = stdin.Close()
		_ = child.Wait()
	}()
	for deadline := time.Now().Add(time.Minute); !strings.Contains(Bypass(child.Process.Pid), f.Name()); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("a child's file is open with O_DSYNC, but Bypass does not see it")
		}
	}
}

// Where the kernel refuses the filter, the program runs all the same, and Ready says
// why it is not behind the gate. A second filter with a listener is always refused.
func TestRefused(t *testing.T) {
	outer, err := New()
	if err != nil {
		t.Fatal(err)
	}
	defer outer.Close()
	inner, err := New()
	if err != nil {
		t.Fatal(err)
	}
	defer inner.Close()
	out, err := exec.Command(os.Args[0], outer.Args(os.Args[0], inner.Args("/bin/echo", "hello")...)...).CombinedOutput()
	if err != nil || string(out) != "hello\n" {
		t.Errorf("the program prints %q: %v", out, err)
	}
	if outer.Ready() != nil {
		t.Skip("SKIPPED, and so not tested: the sync gate, which needs Linux")
	}
	if err := inner.Ready(); err == nil || !strings.Contains(err.Error(), "busy") {
		t.Errorf("got %v, want the kernel to refuse the filter", err)
	}
}
