package share

import (
	"time"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

// The types of acknowledgement, numbered as on the wire.
const (
	gap int8 = iota // the offset has no record
	accept
	release
	reject
	renew
)

var typeNames = [...]string{"gap", "accept", "release", "reject", "renew"}

// Acknowledgement is what a member says of a range of offsets: one type for all of them, or one for each.
type Acknowledgement struct {
	First, Last int64
	Types       []int8
}

// runs yields the parts of a that have one type.
func (a Acknowledgement) runs(yield func(first, last int64, typ int8) bool) bool {
	if len(a.Types) == 1 {
		return yield(a.First, a.Last, a.Types[0])
	}
	for from := 0; from < len(a.Types); {
		to := from + 1
		for to < len(a.Types) && a.Types[to] == a.Types[from] {
			to++
		}
		if !yield(a.First+int64(from), a.First+int64(to-1), a.Types[from]) {
			return false
		}
		from = to
	}
	return true
}

// checkShape refuses acknowledgements that no state of the partition could make valid.
func checkShape(acks []Acknowledgement, mayRenew bool) error {
	end := int64(-1)
	for _, a := range acks {
		switch n := int64(len(a.Types)); {
		case a.First <= end || a.Last < a.First || a.Last > statestore.MaxOffset:
			return protocol.Errorf(protocol.InvalidRequest, "the acknowledged range %d to %d is empty, negative or out of order", a.First, a.Last)
		case n != 1 && n != a.Last-a.First+1:
			return protocol.Errorf(protocol.InvalidRequest, "the acknowledged range %d to %d has %d types; it needs one, or one for each offset", a.First, a.Last, n)
		}
		for _, typ := range a.Types {
			if typ < gap || typ > renew || typ == renew && !mayRenew {
				return protocol.Errorf(protocol.InvalidRequest, "this request cannot have an acknowledgement of type %d", typ)
			}
		}
		end = a.Last
	}
	return nil
}

func errNotHeld(first, last int64) error {
	return protocol.Errorf(protocol.InvalidRecordState,
		"this member does not hold all offsets from %d to %d: their lock has expired, its session has ended, or the partition's leader has changed", first, last)
}

// acknowledge applies all of a member's acknowledgements or none. A renewal alone is no change that needs to be stored.
func (q *queue) acknowledge(member string, acks []Acknowledgement, settings Settings, now time.Time) error {
	if err := q.checkHeld(member, acks, settings, now); err != nil {
		return err
	}
	metrics, w := q.group.m.metrics, &q.window
	wasFull, changed, released := w.end()-w.start >= settings.MaxLocks, false, false
	for _, a := range acks {
		a.runs(func(first, last int64, typ int8) bool {
			metrics.acknowledged[typ].Add(float64(last - first + 1))
			changed, released = changed || typ != renew, released || typ == release
			w.change(first, last, func(r *run) {
				switch typ {
				case renew:
					r.expires = now.Add(settings.LockDuration)
				case release:
					q.putBack(r, settings)
				case reject:
					q.archive(r, statestore.Rejected, settings)
				default:
					r.finish()
				}
			})
			return true
		})
	}
	w.tidy()
	if changed {
		q.changed()
	}
	if released || wasFull {
		q.wake()
	}
	q.expireBy(now.Add(settings.LockDuration))
	return nil
}

func (q *queue) checkHeld(member string, acks []Acknowledgement, settings Settings, now time.Time) (err error) {
	holds := func(s status) bool { return s.state == acquired && s.holder == member && s.expires.After(now) }
	for _, a := range acks {
		if !a.runs(func(first, last int64, typ int8) bool {
			switch {
			case typ == renew && !settings.Renew:
				err = protocol.Errorf(protocol.InvalidRecordState, "the group does not allow renewing locks; see share.renew.acknowledge.enable")
			case typ == gap && last < q.window.start:
			case typ == gap && q.window.all(max(first, q.window.start), last, func(s status) bool { return holds(s) || s.state == finished }):
			case last >= q.window.end() && len(q.window.runs) > 0:
				err = protocol.Errorf(protocol.InvalidRequest, "offset %d has not been delivered to the group", last)
			case !q.window.all(first, last, holds):
				err = errNotHeld(first, last)
			}
			return err == nil
		}) {
			break
		}
	}
	return err
}
