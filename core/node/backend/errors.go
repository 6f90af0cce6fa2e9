package backend

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/humanize"
)

// Error is the failure of a consensus backend, in words for an operator.
type Error struct {
	Code   int // the exit code that the backend asks for
	Reason string
}

func (e *Error) Error() string { return e.Reason }

// Explain adds the remedy, if there is one, to an error of package host. It returns an *Error if the
// backend has exited or failed.
func Explain(err error) error {
	advice := replaceAdvice(err)
	if e, ok := errors.AsType[*host.ExitError](err); ok {
		return &Error{Code: e.Code, Reason: host.WithTraceback(fmt.Errorf("%w%s", e, advice)).Error()}
	}
	if e, ok := errors.AsType[*host.FailedError](err); ok {
		return &Error{Code: e.ExitCode, Reason: e.Reason + advice}
	}
	if advice != "" {
		return fmt.Errorf("%w%s", err, advice)
	}
	return err
}

// replaceAdvice returns the remedy for a damaged metadata log. The backend names the file, whose
// content now exists only on the other nodes.
func replaceAdvice(err error) string {
	for _, damaged := range []error{consensus.ErrStorageFailed, consensus.ErrSnapshotInvalid, consensus.ErrDataIncompatible} {
		if errors.Is(err, damaged) {
			return "; if a file is damaged and a majority of the nodes is alive, " + rejoinAdvice
		}
	}
	return ""
}

// rejoinAdvice makes a node fetch the metadata log from the others.
const rejoinAdvice = "move only consensus/BACKEND (after a switch, BACKEND@N) out of the data directory and start again, which loses no record as long as consensus/*@topics stays; otherwise " + humanize.RestoreAdvice
