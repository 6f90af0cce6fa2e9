package host

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/quorate/quorate/consensus"
)

// ExitError reports why a backend could not be launched, and the broker's exit code.
type ExitError struct {
	Code   int
	Reason string
	Err    error // the cause, if any
	// Exited is how the process ended, if it did so by itself. Only LaunchBare and Describe set it.
	Exited *os.ProcessState
	// LastWords holds the plugin's last warnings and errors. Only LaunchBare and Describe collect them.
	LastWords []string
	// Traceback is what the plugin printed about its crash, or else its last lines if it exited by itself. Reason leaves
	// it out, so that it fits into one line of a log or a status.
	Traceback string
}

func (e *ExitError) Error() string { return e.Reason }
func (e *ExitError) Unwrap() error { return e.Err }

// WithTraceback appends to err the traceback that an [ExitError] in it has, for showing it to a person.
func WithTraceback(err error) error {
	if e, ok := errors.AsType[*ExitError](err); ok && e.Traceback != "" && !strings.Contains(err.Error(), e.Traceback) {
		return fmt.Errorf("%w\n%s", err, e.Traceback)
	}
	return err
}

// FailedError explains why Run gave up on a backend that had been running.
type FailedError struct {
	ExitCode int
	Reason   string
	Err      error
}

func (e *FailedError) Error() string { return e.Reason }
func (e *FailedError) Unwrap() error { return e.Err }

// exitFailure is the exit code for failures without a more specific one.
const exitFailure = 1

// attemptError reports why one start or run of the process ended.
type attemptError struct {
	err   error
	code  int  // exit code for the broker
	final bool // another attempt would not help
	// notRun reports that the attempt failed before the plugin could crash.
	notRun bool

	lastWords []string
	lastLines []string
	traceback string
	exited    *os.ProcessState // nil unless the process ended by itself
}

func (e *attemptError) Error() string { return e.err.Error() }
func (e *attemptError) Unwrap() error { return e.err }

// exitError returns the error that callers see when this attempt is the last.
func (e *attemptError) exitError() *ExitError {
	return &ExitError{Code: e.code, Reason: e.Error(), Err: e.err, Traceback: e.traceback}
}

// specError returns the error that callers see for an invalid Spec.
func specError(err error) *ExitError {
	return (&attemptError{err: err, code: consensus.ExitConfig}).exitError()
}

// finalError returns a start error that requires operator action.
func finalError(code int, format string, args ...any) *attemptError {
	return &attemptError{err: fmt.Errorf(format, args...), code: code, final: true}
}

// notRun judges an error that has kept the plugin's file from running.
func notRun(err error) *attemptError {
	end := judge(err, -1)
	end.notRun = true
	return end
}

// judge decides whether to retry, given err and the process's exit code (-1 = none). The
// exit code takes precedence.
func judge(err error, exit int) *attemptError {
	if known, ok := errors.AsType[*attemptError](err); ok {
		return known
	}
	code := exit
	switch exit {
	case consensus.ExitStorage, consensus.ExitLocked, consensus.ExitConfig:
	default:
		code = codeOf(err)
	}
	final := code == consensus.ExitStorage || code == consensus.ExitConfig
	return &attemptError{err: err, code: code, final: final}
}

// codeOf maps a contract error to an exit code.
func codeOf(err error) int {
	switch {
	case errors.Is(err, consensus.ErrStorageFailed):
		return consensus.ExitStorage
	case errors.Is(err, consensus.ErrDataDirLocked):
		return consensus.ExitLocked
	case errors.Is(err, consensus.ErrDataIncompatible),
		errors.Is(err, consensus.ErrInvalidArgument),
		errors.Is(err, consensus.ErrUnsupported):
		return consensus.ExitConfig
	default:
		return exitFailure
	}
}
