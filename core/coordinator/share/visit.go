package share

import (
	"time"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

const (
	// The log checks all that a read returns, so a visit's first read covers only the records that the fetch may take.
	// Later reads cover more and more, up to readOffsets, to get past markers and aborted records.
	readOffsets = 256
	// readBytes bounds one read of the log, and readsPerVisit how many a fetch makes before it turns to other partitions.
	readBytes     = 8 << 20
	readsPerVisit = 16
)

// visit acquires what it can from one partition. It reports whether there is nothing more until the entry is touched.
func (f *fetch) visit(e *entry) (idle bool, err error) {
	if err := f.Allow(e.key.Topic); err != nil {
		return false, err
	}
	q, idle, err := f.claim(e)
	if q == nil {
		return idle, err
	}
	defer q.finishReading()
	for n := range readsPerVisit {
		switch got, err := f.read(q, min(int64(1)<<n, readOffsets)); {
		case isUnreadable(err) && f.portions[q] != nil:
			return false, nil // an error would void the intact records before it, so the next fetch reports it
		case err != nil:
			return false, forClient(err)
		case got == nothingThere:
			// The next fetch has to shorten its wait too, and to look below this one's portion.
			return !f.noteOwnLocks(q) && f.portions[q] == nil, nil
		case got == nothingTaken || f.appetite.sated():
			return false, nil
		}
	}
	e.watched.Touch()
	return false, nil
}

// noteOwnLocks reports whether the fetch may be waiting for its own member, and shortens the wait if so.
func (f *fetch) noteOwnLocks(q *queue) bool {
	q.group.mu.Lock()
	defer q.group.mu.Unlock()
	at, ok := q.answerBy(f.appetite.member, f.appetite.settings, time.Now())
	if ok && (f.answerBy.IsZero() || at.Before(f.answerBy)) {
		f.answerBy = at
	}
	return ok
}

// isUnreadable reports whether a read has met damage or a failing disk.
func isUnreadable(err error) bool {
	code := protocol.CodeOf(err)
	return code == protocol.KafkaStorageError || code == protocol.InvalidRecord
}

// forClient hides the errors that mean only that the next fetch should try again.
func forClient(err error) error {
	switch protocol.CodeOf(err) {
	case protocol.OffsetOutOfRange, protocol.OffsetNotAvailable:
		return nil
	case protocol.FencedLeaderEpoch, protocol.UnknownLeaderEpoch:
		return errNotLeader // the epoch is this broker's own, not the client's
	}
	return err
}

// claim returns a partition's queue if this fetch may read it now. The caller then calls finishReading.
func (f *fetch) claim(e *entry) (_ *queue, idle bool, err error) {
	g := f.session.group
	g.mu.Lock()
	defer g.mu.Unlock()
	q, err := g.leading(e.key, true)
	f.session.attach(e, q)
	if err != nil || !q.loaded {
		return nil, false, err
	}
	q.source.Watch(e.watched)
	if q.reading {
		q.contended = true
		return nil, true, nil
	}
	q.reading = true
	return q, false, nil
}

func (q *queue) finishReading() {
	q.group.mu.Lock()
	defer q.group.mu.Unlock()
	if q.contended {
		q.wake()
	}
	q.reading, q.contended = false, false
}

// yield is what one read has achieved.
type yield int

const (
	nothingThere yield = iota // the log has ended, or the window is full
	nothingTaken              // the next batch does not fit
	advanced
)

// read acquires from one span of the log, which covers at least that many offsets if the log has them.
func (f *fetch) read(q *queue, offsets int64) (yield, error) {
	a, p := &f.appetite, f.portions[q]
	if p == nil {
		p = &portion{queue: q}
	}
	from, ok, err := q.position(p.next, a.settings)
	if !ok {
		return nothingThere, err
	}
	read, err := q.source.Read(replica.ReadRequest{
		Offset: from, MaxBytes: min(a.bytes, readBytes), MinOne: true, Isolation: a.settings.Isolation,
		CurrentLeaderEpoch: q.epoch, LastFetchedEpoch: -1, MaxOffsets: max(a.records, offsets),
	})
	if read.Records == nil {
		if from < read.LastStable { // its segment was being replaced, or is being downloaded
			return nothingTaken, err
		}
		return nothingThere, err
	}
	batches, err := scan(read, from, min(a.records, maxSpan))

	first, last, got := -1, -1, nothingTaken
	q.group.mu.Lock()
	if q.err == nil {
		var changed bool
		if first, last, changed = q.acquire(batches, from, a, p); changed {
			q.changed()
			p.count, got = q.changes, advanced
		}
	}
	q.group.mu.Unlock()

	if first < 0 {
		read.Records.Release()
		return got, err
	}
	at := batches[first].at
	p.records, f.portions[q] = append(p.records, &excerpt{read.Records, at, batches[last].at + batches[last].size - at}), p
	return advanced, nil
}

// position returns the first offset from which there may be something to acquire, or false.
func (q *queue) position(from int64, settings Settings) (_ int64, ok bool, err error) {
	g := q.group
	g.mu.Lock()
	start := q.window.start
	g.mu.Unlock()
	if start == statestore.NoStart { // only the fetch that reads can change that
		if start, err = q.initialOffset(settings); err != nil {
			return 0, false, err
		}
	}
	log := q.source.State()
	g.mu.Lock()
	defer g.mu.Unlock()
	if q.err != nil {
		return 0, false, nil
	}
	if q.window.start == statestore.NoStart {
		q.window.start = start
		q.changed()
	}
	if q.window.nextAvailable(0).first < log.Start { // retention has deleted them
		q.window.skip(0, log.Start-1)
		q.changed()
	}
	from, ok = q.next(from, settings)
	return from, ok && from < log.HighWatermark, nil
}

// initialOffset returns where the group begins in a partition that it has never read.
func (q *queue) initialOffset(settings Settings) (offset int64, err error) {
	if settings.Earliest {
		return q.source.State().Start, nil
	}
	// The end is looked up first, so that a record that arrives in between is not missed.
	end, _, _, err := q.source.ListOffset(replica.LatestTimestamp, q.epoch, settings.Isolation)
	if err != nil || settings.Age == 0 {
		return end, err
	}
	since := max(q.group.m.cfg.Clock.Bounds().Earliest.Add(-settings.Age).UnixMilli(), 0)
	if offset, _, _, err = q.source.ListOffset(since, q.epoch, settings.Isolation); offset < 0 {
		offset = end
	}
	return offset, err
}
