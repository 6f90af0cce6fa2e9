package copier

import "fmt"

// stopError is a reason to copy nothing more until an operator acts. The copier retries after all other errors.
type stopError struct{ reason string }

func (e *stopError) Error() string { return e.reason }

func stop(format string, args ...any) error { return &stopError{fmt.Sprintf(format, args...)} }

const keepOrRecreate = "this may be the only copy: keep it with 'quorate mirror promote --force', or delete the topic here to copy it again"

func diverged(format string, args ...any) error {
	return stop("diverged: %s; %s", fmt.Sprintf(format, args...), keepOrRecreate)
}
