package consensus

import "slices"

// ErrStoreUnreachable is returned when a backend cannot use its external store now. The process keeps running, and the
// host repeats the call (rule E3). The error also matches ErrUnavailable.
var ErrStoreUnreachable error = storeUnreachableError{}

type storeUnreachableError struct{}

func (storeUnreachableError) Error() string { return "the store is unreachable" }
func (storeUnreachableError) Unwrap() error { return ErrUnavailable }

// OnStore reports whether an external store keeps the backend's logs, instead of its replicas.
func (d Description) OnStore() bool { return slices.Contains(d.Capabilities, CapExternalStore) }

// StoreReporter is a Backend on an external store that explains outages to operators (rule E3).
type StoreReporter interface {
	// StoreProblem returns why the store cannot be used now, or nil. It must not wait for the store.
	StoreProblem() error
}

// Retirer is a Group on an external store, whose log outlives the Destroy of one replica (rule E4).
type Retirer interface {
	// Retire is called instead of Destroy if the log has ended for all members. It closes the group and removes the log
	// from the store. Other replicas may still have the group open, or may have retired it already.
	Retire() error
}
