// Package tempdir gives a command a temporary folder that is removed however the command ends, even
// by kill -9. Processes started with Env, even frozen ones, are killed at the same time, and mounts
// under the folder are unmounted.
//
// A killed process cannot clean up, so New starts a second instance of the program, the sweeper, in its own session.
// Its standard input is a pipe whose other end is held only by the command. When the kernel closes that end, the
// sweeper does what Remove would have done and exits. The program must call Sweep if it is started with Command as its
// first argument.
package tempdir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// Command is the argument that tells the program to call Sweep.
const Command = "sweep-scratch"

// key is the variable that marks the processes that belong to a folder.
const key = "QUORATE_SCRATCH"

// patience is how long killed processes may take to exit.
const patience = 30 * time.Second

// Folder is a temporary folder with its sweeper.
type Folder struct {
	Dir     string
	alive   *os.File // the pipe end that stays open while this process lives
	sweeper *exec.Cmd

	outerTemp string // TMPDIR before Enter
}

// New makes a folder in the system's temporary folder, and starts its sweeper.
func New(prefix string) (*Folder, error) {
	parent, err := filepath.Abs(os.TempDir()) // the sweeper has a different working directory
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(parent, prefix)
	if err != nil {
		return nil, err
	}
	f := &Folder{Dir: dir}
	if err := f.startSweeper(); err != nil {
		return nil, errors.Join(fmt.Errorf("start the sweeper: %w", err), os.RemoveAll(dir))
	}
	return f, nil
}

func (f *Folder) startSweeper() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	read, write, err := os.Pipe()
	if err != nil {
		return err
	}
	defer func() { _ = read.Close() }() // the sweeper has its own copy
	cmd := exec.Command(self, Command, f.Dir)
	cmd.Stdin, cmd.Dir = read, "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // keep Ctrl-C from reaching it
	if err := cmd.Start(); err != nil {
		return errors.Join(err, write.Close())
	}
	f.alive, f.sweeper = write, cmd
	return nil
}

// Mark returns the name and value of the environment variable that ties a process to the folder.
func (f *Folder) Mark() (name, value string) { return key, f.Dir }

// Env returns Mark as an environment entry.
func (f *Folder) Env() string { return key + "=" + f.Dir }

// Remove removes the folder with its processes and mounts, and waits until they are gone.
func (f *Folder) Remove() (err error) {
	if f.outerTemp != "" {
		defer func() { err = errors.Join(err, os.Setenv("TMPDIR", f.outerTemp)) }()
	}
	if err := f.alive.Close(); err != nil {
		return err
	}
	if err := f.sweeper.Wait(); err != nil {
		return errors.Join(fmt.Errorf("clean up %s: %w", f.Dir, err), clear(f.Dir))
	}
	return nil
}

// Sweep waits for EOF on alive, then cleans up after the process that held its other end.
func Sweep(dir string, alive io.Reader) error {
	if !filepath.IsAbs(dir) {
		return fmt.Errorf("%s is not an absolute path", dir)
	}
	if _, err := io.Copy(io.Discard, alive); err != nil {
		return err
	}
	return clear(dir)
}

// clear kills the folder's processes, unmounts everything under it and removes it.
func clear(dir string) error {
	deadline := time.Now().Add(patience)
	for {
		left := processesOf(dir)
		if len(left) == 0 {
			break
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("processes %v did not exit", left)
		}
		for _, pid := range left {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited already
		}
		<-time.After(5 * time.Millisecond)
	}
	return removeTree(dir, unmountBelow)
}

// removeTree stops if unmount fails, because the removal would descend into the mounted file system.
func removeTree(dir string, unmount func(string) error) error {
	if err := unmount(dir); err != nil {
		return err
	}
	return errors.Join(removeLink(dir), os.RemoveAll(dir))
}
