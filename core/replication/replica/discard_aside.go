package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
)

// errNotAside is returned when a replica keeps records because it could not set them aside.
var errNotAside = errors.New("records that the leader lacks stay in the log until they can be set aside")

// asideRetry is the time between attempts to set records aside, each of which may read all of them.
const asideRetry = 5 * time.Second

// suffix identifies the last records of a log.
type suffix struct {
	from, end int64
	lastEpoch int32
}

func (s suffix) contains(other suffix) bool {
	return s.end == other.end && s.lastEpoch == other.lastEpoch && s.from <= other.from
}

// rescue is the outcome of the discarder's attempts to set records aside. localReplica.mu guards it.
type rescue struct {
	saved    suffix // already set aside
	failure  error  // of the last attempt
	failedAt time.Time
}

// require returns nil if the records have been set aside.
func (s *rescue) require(records suffix, x discard) error {
	switch {
	case s.saved.contains(records):
		return nil
	case s.failure != nil && time.Since(s.failedAt) < asideRetry:
		return s.failure
	}
	return &unsavedError{records, x}
}

// truncated keeps the rest of the saved records from being set aside again after a cut.
func (s *rescue) truncated(end int64, lastEpoch int32) {
	s.saved.end = min(s.saved.end, end)
	s.saved.lastEpoch = lastEpoch
}

// unsavedError interrupts a removal before it has changed anything, so that the records can be copied without the mutex.
type unsavedError struct {
	records suffix
	removal discard
}

func (e *unsavedError) Error() string { return errNotAside.Error() }
func (e *unsavedError) Unwrap() error { return errNotAside }

// withAside runs attempt, which takes the mutex and may call check or remove. If those need records to be set aside,
// withAside calls waits, sets the records aside, and repeats the attempt once. The caller does not hold the mutex.
func (d *discarder) withAside(attempt func() error, waits func()) error {
	err := attempt()
	unsaved, ok := errors.AsType[*unsavedError](err)
	if !ok {
		return err
	}
	waits()
	saved, err := d.setAside(unsaved.records, unsaved.removal)
	if err := d.noteAside(saved, err); err != nil {
		return err
	}
	return attempt()
}

// noteAside records the outcome of setAside, and returns the error for a failure. It takes the mutex.
func (d *discarder) noteAside(saved suffix, failure error) error {
	d.replica.mu.Lock()
	defer d.replica.mu.Unlock()
	if failure != nil {
		d.rescue.failure = fmt.Errorf("%w: %w", errNotAside, failure)
		d.rescue.failedAt = time.Now()
		return d.rescue.failure
	}
	d.rescue = rescue{saved: saved}
	return nil
}

// setAside durably copies records or, if the disk lacks the room, links their segments. It returns what the entry holds. After an
// error, which is no disk failure, the records must stay in the log. It may take long, so the caller does not hold the mutex.
func (d *discarder) setAside(records suffix, x discard) (saved suffix, err error) {
	r := d.replica
	if err := r.host.files.Flush(); err != nil { // a damaged range is copied from the files
		return suffix{}, err
	}
	if _, err := r.host.aside.SaveRange(r.origin(), r.log, records.from, records.end, x.doubt); !disk.IsFull(err) {
		return records, err
	}
	// The follower may have to wait before it truncates. After a restart, the dispute keeps the records from being cut off unsaved.
	r.mu.Lock()
	err = r.dispute.begin()
	r.mu.Unlock()
	if err != nil {
		return suffix{}, err
	}
	if x.restart != nil {
		const noCut = -1 // whole segments go
		return records, r.host.aside.LinkRange(r.origin(), r.log, records.from, records.end, noCut, x.doubt)
	}
	lost, err := d.lostIfLinked(x.from)
	if err != nil {
		return suffix{}, err
	}
	records.from = min(records.from, max(lost, x.accounted()))
	return records, r.host.aside.LinkRange(r.origin(), r.log, records.from, records.end, x.from, x.doubt)
}

// lostIfLinked returns the first offset that a cut removes if the segment around it is linked, and so cannot be split.
func (d *discarder) lostIfLinked(cut int64) (int64, error) {
	s, _, err := d.replica.log.LinkedAt(cut)
	switch {
	case err != nil || !s.Splits(cut):
		return cut, err
	case d.cannotEndAt(s.Base):
		return d.replica.log.Start(), nil
	}
	return s.Base, nil
}

// spareLinked returns where to cut instead of offset to, so that no set-aside file changes. It asks the disk, because the
// links may date from before a restart.
func (d *discarder) spareLinked(to int64) (int64, error) {
	r := d.replica
	s, linked, err := r.log.LinkedAt(to)
	if err != nil || !linked || !s.Splits(to) {
		return to, err
	}
	if ours, err := r.host.aside.HasLink(r.origin(), s.Path); err != nil || !ours {
		return to, err
	}
	return s.Base, nil
}
