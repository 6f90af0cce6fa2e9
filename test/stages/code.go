package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// code identifies what was tested.
type code struct {
	sum    string // of the files, so that committing or rebasing them changes nothing
	commit string // for people
}

// presentCode describes the files that git does not ignore. The docs count, because tests run their commands.
func presentCode(ctx context.Context, root string) (code, error) {
	listed, listErr := exec.CommandContext(ctx, "git", "-C", root, "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
	commit, err := exec.CommandContext(ctx, "git", "-C", root, "rev-parse", "--short=8", "HEAD").Output()
	if err = errors.Join(listErr, err); err != nil {
		return code{}, fmt.Errorf("recording passes needs a git checkout; elsewhere run test/run.sh all: %w", err)
	}
	sum := sha256.New()
	for _, name := range slices.Sorted(strings.SplitSeq(string(listed), "\x00")) {
		if name == "" {
			continue
		}
		content, err := contentOf(filepath.Join(root, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return code{}, err
		}
		fmt.Fprintf(sum, "%q %d %s", name, len(content), content)
	}
	return code{fmt.Sprintf("%.6x", sum.Sum(nil)), strings.TrimSpace(string(commit))}, nil
}

func contentOf(path string) ([]byte, error) {
	if target, err := os.Readlink(path); err == nil {
		return []byte(target), nil
	}
	return os.ReadFile(path)
}
