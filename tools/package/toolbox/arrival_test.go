package main

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestScriptRunsOnceItHasArrived(t *testing.T) {
	bin := install(t)
	for _, tt := range []struct {
		name, command string
		mode          fs.FileMode // at its creation
	}{
		{"the mode comes last", `"$0"`, 0o600},
		{"the file is still open", `"$0"`, 0o700},
		{"a shell reads it", `sh "$0"`, 0o600},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "start.sh")
			cmd := exec.CommandContext(t.Context(), filepath.Join(bin, "sh"), "-c", `echo; until [ -f "$0" ]; do :; done; `+tt.command+" 2>&1", path)
			cmd.Env = []string{"PATH=" + bin}
			pipe, err := cmd.StdoutPipe()
			check(t, errors.Join(err, cmd.Start()))
			out := bufio.NewReader(pipe)
			_, err = out.ReadByte()
			check(t, err)
			copySlowly(t, path, tt.mode, "#!/bin/sh\necho started\n")
			got, err := io.ReadAll(out)
			if err = errors.Join(err, cmd.Wait()); err != nil || string(got) != "started\n" {
				t.Errorf("got %q and %v", got, err)
			}
		})
	}
}

// copySlowly takes the steps of a container engine on a busy machine.
func copySlowly(t *testing.T, path string, mode fs.FileMode, content string) {
	t.Helper()
	const stall = 150 * time.Millisecond
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, mode)
	check(t, err)
	time.Sleep(stall)
	_, err = f.WriteString(content)
	time.Sleep(stall)
	check(t, errors.Join(err, f.Close(), os.Chmod(path, 0o700)))
}

func TestOldFileGetsOneAttempt(t *testing.T) {
	path, old := filepath.Join(t.TempDir(), "start.sh"), time.Now().Add(-time.Hour)
	check(t, errors.Join(os.WriteFile(path, []byte("true\n"), 0o600), os.Chtimes(path, old, old)))
	attempts := 0
	err := onArrival(t.Context(), path, func() error {
		attempts++
		return fs.ErrPermission
	})
	if attempts != 1 || !errors.Is(err, fs.ErrPermission) {
		t.Errorf("got %v after %d attempts", err, attempts)
	}
}
