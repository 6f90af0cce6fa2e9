package server

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/storage/wal"
)

func TestExitCode(t *testing.T) {
	tests := []struct {
		name    string
		err     error
		code    int
		printed string
	}{
		{"no error", nil, 0, ""},
		{"a failure", errors.New("it broke"), 1, "quorate: it broke\n"},
		{"usage", cli.Usagef("no flag %s", "x"), 2, "quorate: no flag x\n"},
		{"usage, wrapped", fmt.Errorf("serve: %w", cli.Usagef("no flag")), 2, "quorate: serve: no flag\n"},
		{"printed already", cli.Exit(cli.ExitUsage, nil), 2, ""},
		{"backend exit code", WithExitCode(&host.ExitError{Code: 78, Reason: "bad options"}), 78, "quorate: bad options\n"},
		{"damaged backend storage", WithExitCode(&host.ExitError{Code: 74, Reason: "damage in 1.seg", Err: consensus.ErrStorageFailed}), 74, "quorate: damage in 1.seg; if a file is damaged and a majority of the nodes is alive, move only consensus/BACKEND (after a switch, BACKEND@N) out of the data directory and start again, which loses no record as long as consensus/*@topics stays; otherwise " + humanize.RestoreAdvice + "\n"},
		{"backend failure", WithExitCode(fmt.Errorf("run: %w", &host.FailedError{ExitCode: 74, Reason: "the disk failed"})), 74, "quorate: the disk failed\n"},
		{"a broken disk", nodeError(&os.PathError{Op: "write", Path: "x.tmp", Err: syscall.EIO}), 74, "quorate: write x.tmp: input/output error\n"},
		{"a full disk at the start", nodeError(&node.ConfigError{Err: syscall.ENOSPC}), 74, "quorate: no space left on device\n"},
		{"a disk that became read-only", nodeError(&os.PathError{Op: "open", Path: "x.tmp", Err: syscall.EROFS}), 74, "quorate: open x.tmp: read-only file system\n"},
		{"a log that has failed", nodeError(fmt.Errorf("append: %w", wal.ErrFailed)), 74, "quorate: append: log has failed\n"},
		{"a log that fails on a damaged file", nodeError(fmt.Errorf("%w: compact: %w", wal.ErrFailed, wal.ErrDamaged)), 78, "quorate: log has failed: compact: damaged file\n"},
		{"files of a newer version", nodeError(fmt.Errorf("open: %w", &wal.VersionError{File: "x", Version: 2, Newest: 1})), 78, "quorate: open: x has format version 2, and this version of quorate reads up to version 1: start this node with the newer version of quorate that wrote it\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var printed strings.Builder
			if code := cli.ExitCode(tt.err, &printed); code != tt.code || printed.String() != tt.printed {
				t.Errorf("got %d and %q, want %d and %q", code, printed.String(), tt.code, tt.printed)
			}
		})
	}
}
