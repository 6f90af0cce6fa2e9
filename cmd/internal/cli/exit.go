package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/consensus/host"
)

// Exit codes in addition to those of consensus: 1 for a failure, 2 for a usage error or a bad config file, 130
// for an interrupted command, and 141, as after SIGPIPE, for one whose output has no reader.
const (
	ExitFailure     = 1
	ExitUsage       = 2
	ExitInterrupted = 130
	ExitBrokenPipe  = 141
)

// Exit attaches an exit code to err. A nil err means that the error has already been printed.
func Exit(code int, err error) error { return &exitError{code, err} }

type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit code %d", e.code)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// Quietly reports an interruption, if there was one, by the exit code alone.
func Quietly(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return Exit(ExitInterrupted, nil)
	}
	return err
}

// ExitCode prints err, once, and returns the exit code.
func ExitCode(err error, stderr io.Writer) int {
	if err == nil {
		return 0
	}
	code := ExitFailure
	if e, ok := errors.AsType[*exitError](err); ok {
		if e.err == nil {
			return e.code
		}
		code = e.code
	}
	fmt.Fprintf(stderr, "quorate: %s\n", escape(host.WithTraceback(err).Error(), "\n\t")) // some errors have several lines
	return code
}
