// Package must holds the assertions that the tests of this repository share. Each ends the test if it fails.
package must

import (
	"testing"
	"time"
)

// timeout ends a wait that hangs. It does not judge speed.
const timeout = 2 * time.Minute

// NoError fails on the first error that is not nil.
func NoError(t testing.TB, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Eventually polls until done reports true. The failure quotes what.
func Eventually(t testing.TB, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(timeout); !done(); <-time.After(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for: %s", what)
		}
	}
}
