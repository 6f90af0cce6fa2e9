package replica

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// errCommitted is returned for a removal that would lose committed records.
var errCommitted = errors.New("refusing to remove committed records that are neither set aside, deleted nor kept elsewhere")

// discard describes a removal of records, and why it loses none. With only from set, it removes an uncommitted tail.
type discard struct {
	// from is the first offset to remove, unless restart is set.
	from int64
	// restart, if set, removes all records.
	restart *restart

	// deletedBefore is the end of the records whose deletion is on record, such as by the leader's retention.
	deletedBefore int64
	// copiedBefore is the end of the records that the leader or the object store is known to have.
	copiedBefore int64
	// doubt says why this log may have the last copy of the other records. They are then set aside first, with this reason.
	// Without a doubt, they must be uncommitted.
	doubt string
	// keepEarlier extends the doubt to the records before from, which the log is about to lose by adopting a later start.
	keepEarlier bool
}

// restart says how a log continues after it has lost all its records.
type restart struct {
	at        int64
	producers []byte // the snapshot of the producers at that offset, or nil
	// atOnce keeps a crash from leaving the first part of the log. It leaves an empty log instead; see lacksAll.
	atOnce bool
}

// accounted returns the offset before which no record needs to be set aside.
func (x discard) accounted() int64 { return max(x.deletedBefore, x.copiedBefore) }

// discarder removes records from a replica's log. Apart from retention and compaction, nothing else does, and nothing else lowers
// the high watermark; test/arch checks both. A record at or above the high watermark may simply go, unless the caller
// doubts that it is uncommitted. Any other record must be deleted on record, kept elsewhere, or set aside.
//
// Callers hold localReplica.mu, unless a method says otherwise.
type discarder struct {
	replica *localReplica
	rescue  rescue
	// inherited is the end of the records that the log has had since this process opened it. The high watermark's
	// checkpoint may be stale, so any of them may be committed.
	inherited int64
}

// check returns nil if remove may proceed. It changes nothing. If records must be set aside first, it returns an error
// that withAside handles.
func (d *discarder) check(x discard) error {
	r := d.replica
	from := x.from
	if x.restart != nil || x.keepEarlier {
		from = 0
	}
	rest := suffix{from: max(from, x.accounted(), r.log.Start()), end: r.log.End(), lastEpoch: r.lastEpoch()}
	if rest.from >= rest.end {
		return nil
	}
	if x.doubt != "" {
		return d.rescue.require(rest, x)
	}
	if mark := r.highWatermark.Load(); rest.from < mark {
		return fmt.Errorf("%w: %s, from offset %d up to %d", errCommitted, r, rest.from, mark)
	}
	return nil
}

// remove durably removes records, unless check fails.
func (d *discarder) remove(x discard) error {
	if err := d.check(x); err != nil {
		return err
	}
	if x.restart != nil {
		return d.startOver(*x.restart)
	}
	return d.cut(x.from)
}

// cut removes the records and leader epochs from an offset on.
func (d *discarder) cut(from int64) error {
	r := d.replica
	if err := d.uncommit(from); err != nil {
		return err
	}
	r.chores.Truncated(from)
	if err := r.log.Truncate(from); err != nil {
		return err
	}
	r.highWatermark.lower(r.log.End()) // a cut inside a batch removes all of it
	d.inherited = min(d.inherited, r.log.End())
	d.rescue.truncated(r.log.End(), r.lastEpoch())
	return nil
}

// startOver empties the log.
func (d *discarder) startOver(next restart) error {
	r := d.replica
	if next.atOnce {
		if err := r.log.SetStart(r.log.End()); err != nil {
			return err
		}
	}
	if err := d.uncommit(next.at); err != nil {
		return err
	}
	var err error
	if next.producers == nil {
		err = r.log.Reset(next.at)
	} else {
		err = r.log.Seed(next.at, next.producers)
	}
	if err != nil {
		return err
	}
	r.dispute.emptied()
	d.rescue = rescue{}
	d.inherited = 0
	r.chores.Emptied(next.at)
	r.highWatermark.raise(next.at)
	return nil
}

// uncommit durably lowers the high watermark to an offset. That must precede the removal, or else a restart would treat new
// records at the same offsets as committed.
func (d *discarder) uncommit(from int64) error {
	moved := d.replica.highWatermark.lower(from)
	if !moved {
		return nil
	}
	return d.replica.host.checkpoints.write()
}

// deleteBefore durably advances the log start, and schedules the removal of earlier segments. The caller has a recorded
// decision to delete those records, which are committed. It takes several syncs, and needs no lock.
func (d *discarder) deleteBefore(offset int64) error {
	r := d.replica
	if offset <= r.log.Start() {
		return nil
	}
	if err := r.log.MoveStart(offset); err != nil {
		return err
	}
	r.chores.RequestTrim()
	r.waiters.start.reached(offset)
	r.subscribers.notifyAll()
	return nil
}

// cannotEndAt reports whether a truncation of committed records at offset has to discard the whole log. Compaction may have
// removed earlier records in favor of those being truncated.
func (d *discarder) cannotEndAt(offset int64) bool {
	return offset < d.replica.log.Start() || d.replica.log.Gaps()
}

// stoppedDiscarder is the discarder of a log whose broker does not run. Only a stale checkpoint says what was committed,
// so it doubts every record.
type stoppedDiscarder struct {
	log    *log.Log
	origin quarantine.Origin
	aside  *quarantine.Store
}

// cut sets the records from an offset on aside, and then removes them. It returns the entry's name, or "" if compaction has
// left no record there. The offset must not be below the checkpointed high watermark.
func (d stoppedDiscarder) cut(from int64, doubt string) (entry string, err error) {
	entry, err = d.aside.SaveRange(d.origin, d.log, from, d.log.End(), doubt)
	if err != nil {
		return "", fmt.Errorf("%w: %w", errNotAside, err)
	}
	return entry, d.log.Truncate(from)
}

// deleteBefore durably advances the log start. The caller has a recorded decision to delete the earlier records.
func (d stoppedDiscarder) deleteBefore(offset int64) error {
	return d.log.MoveStart(min(offset, d.log.End()))
}
