package adminclient

import "slices"

// OpenTransactionStates returns the states in which a transaction holds up consumers with read_committed.
func OpenTransactionStates() []string { return []string{"Ongoing", "PrepareCommit", "PrepareAbort"} }

// IsOpenTransaction reports whether state is one of them.
func IsOpenTransaction(state string) bool { return slices.Contains(OpenTransactionStates(), state) }
