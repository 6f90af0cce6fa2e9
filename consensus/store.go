package consensus

import (
	"errors"
	"slices"
)

// ErrStoreUnreachable is returned when a backend cannot use its external store now. The process keeps running, and the
// host repeats the call (rule E3). The error also matches ErrUnavailable.
var ErrStoreUnreachable error = storeUnreachableError{}

type storeUnreachableError struct{}

func (storeUnreachableError) Error() string { return "the store is unreachable" }
func (storeUnreachableError) Unwrap() error { return ErrUnavailable }

// StoreProblemKind says what is wrong with an external store, and so decides the advice to operators (rule E3). The zero
// value is a problem of another kind, which counts as an outage.
type StoreProblemKind string

// The kinds of a store's problem.
const (
	StoreUnreachable StoreProblemKind = "unreachable" // it does not answer
	StoreSlow        StoreProblemKind = "slow"        // its writes take too long for a leader to keep its term
	StoreRefusing    StoreProblemKind = "refusing"    // it answers with errors, as one does that is full or read-only
	StoreDamaged     StoreProblemKind = "damaged"     // values are corrupt or missing, but running nodes may have what they held
	StoreLost        StoreProblemKind = "lost"        // it lacks a log, or committed entries that this replica needs
)

// Wrap returns an error that has err's text and causes, and this kind.
func (k StoreProblemKind) Wrap(err error) error { return &kindError{err, k} }

type kindError struct {
	error
	kind StoreProblemKind
}

func (e *kindError) Unwrap() error { return e.error }

// StoreProblemKindOf returns the kind that was last wrapped around err, or "".
func StoreProblemKindOf(err error) StoreProblemKind {
	if e, ok := errors.AsType[*kindError](err); ok {
		return e.kind
	}
	return ""
}

// OnStore reports whether an external store keeps the backend's logs, instead of its replicas.
func (d Description) OnStore() bool { return slices.Contains(d.Capabilities, CapExternalStore) }

// StoreReporter is a Backend on an external store that explains outages to operators (rule E3).
type StoreReporter interface {
	// StoreProblem returns why the store cannot be used now, or nil. It must not wait for the store.
	// Give the error its kind with StoreProblemKind.Wrap.
	StoreProblem() error
}

// Retirer is a Group on an external store, whose log outlives the Destroy of one replica (rule E4).
type Retirer interface {
	// Retire is called instead of Destroy if the log has ended for all members. It closes the group and removes the log
	// from the store. Other replicas may still have the group open, or may have retired it already.
	Retire() error
}
