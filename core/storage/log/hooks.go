package log

// hooks implements [wal.Hooks]. It is a separate type so that Log does not export these methods.
type hooks struct {
	log       *Log
	onDurable func() // may be nil
}

func (h *hooks) Committed(end int64) { h.log.pub.raiseDurable(end) }
func (h *hooks) Fail(err error)      { h.log.health.failWith(err) }
func (h *hooks) Checkpoint() error   { return h.log.checkpoint() }

func (h *hooks) OnDurable() {
	if h.onDurable != nil {
		h.onDurable()
	}
}

func (h *hooks) Bypassed(offset int64) bool { return !h.log.journal.active() && offset < h.log.End() }
