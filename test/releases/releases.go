// Package releases builds released versions of quorate from the repository's history.
package releases

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/rogpeppe/go-internal/lockedfile"
)

// Previous is the commit of the newest release, the only one whose nodes may share a cluster with this version.
const Previous = "06776868"

// ErrNoHistory is returned when the clone is too shallow to have a released commit.
var ErrNoHistory = errors.New("the released commit is not in this repository")

// Binary returns the executable of a commit, and builds it unless dir already has it. Processes may share dir: one
// builds, and the others wait for it.
func Binary(commit, dir string) (string, error) {
	binary, err := filepath.Abs(filepath.Join(dir, commit))
	if err = errors.Join(err, os.MkdirAll(dir, 0o755)); err != nil {
		return "", err
	}
	unlock, err := lockedfile.MutexAt(binary + ".lock").Lock()
	if err != nil {
		return "", err
	}
	defer unlock()
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	source, err := os.MkdirTemp("", "quorate-"+commit+"-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(source)
	if err := extract(commit, source); err != nil {
		return "", err
	}
	unfinished := binary + ".new"
	if err := build(source, unfinished); err != nil {
		return "", err
	}
	return binary, os.Rename(unfinished, binary)
}

func extract(commit, dir string) error {
	if err := exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
		return fmt.Errorf("%w: %w", ErrNoHistory, err)
	}
	root, err := exec.Command("git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return err
	}
	archive := filepath.Join(dir, "source.tar")
	// git archive is limited to the current directory unless it runs at the root.
	if out, err := exec.Command("git", "-C", strings.TrimSpace(string(root)), "archive", "-o", archive, commit).CombinedOutput(); err != nil {
		return fmt.Errorf("git archive %s: %w\n%s", commit, err, out)
	}
	if out, err := exec.Command("tar", "xf", archive, "-C", dir).CombinedOutput(); err != nil {
		return fmt.Errorf("extract %s: %w\n%s", commit, err, out)
	}
	return nil
}

// build compiles the source tree in a directory.
func build(source, binary string) error {
	cmd := exec.Command("go", "build", "-trimpath", "-ldflags=-w", "-o", binary, "./cmd/quorate")
	cmd.Dir = source
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build quorate in %s: %w\n%s", source, err, out)
	}
	return nil
}
