package server

import (
	"errors"
	"syscall"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/storage/wal"
)

// nodeError attaches an exit code to the error that stopped a node.
func nodeError(err error) error {
	_, misconfigured := errors.AsType[*node.ConfigError](err)
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT), errors.Is(err, syscall.EIO):
		return cli.Exit(consensus.ExitStorage, err) // these can pass, even if they have kept the node from starting
	case misconfigured, membership.Excluded(err), errors.Is(err, stalediskguard.ErrRefused), isNewer(err), errors.Is(err, wal.ErrDamaged):
		return cli.Exit(consensus.ExitConfig, err) // a restart would fail the same way
	case errors.Is(err, wal.ErrFailed), diskFailed(err):
		return cli.Exit(consensus.ExitStorage, err) // regardless of which component hit it
	}
	return WithExitCode(err)
}

// diskFailed reports whether the operating system could not store something: the disk is full or broken, was remounted
// read-only after errors, or the file is larger than allowed.
func diskFailed(err error) bool {
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO, syscall.EROFS, syscall.EFBIG} {
		if errors.Is(err, errno) {
			return true
		}
	}
	return false
}

// isNewer reports whether a newer version of Quorate wrote the data directory.
func isNewer(err error) bool {
	_, newer := errors.AsType[*wal.VersionError](err)
	return newer
}

// WithExitCode attaches the requested exit code to a backend error.
func WithExitCode(err error) error {
	err = backend.Explain(err)
	if e, ok := errors.AsType[*backend.Error](err); ok {
		return cli.Exit(e.Code, err)
	}
	return err
}
