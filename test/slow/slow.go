// Package slow marks the unit tests that go test -short, and so make test, leaves to the gate.
package slow

import "testing"

// Reason is the message of a skipped test, by which the runner lists it.
const Reason = "slow; runs without -short"

// Test skips the calling test under -short.
func Test(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip(Reason)
	}
}
