package chain

// Restarter is a Backend whose process can be replaced.
type Restarter interface {
	// Restart ends the process without waiting, and has another one started.
	Restart(why error)
}

// Restart restarts the current backend, which ends its leadership whatever its capabilities and its state. It
// reports false if the backend is not a Restarter.
func (l *Log) Restart(why error) bool {
	k, _ := l.current.Get()
	if k == nil {
		return false
	}
	r, ok := k.Client.(Restarter)
	if ok {
		r.Restart(why)
	}
	return ok
}
