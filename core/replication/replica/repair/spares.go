package repair

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/protocol/record"
)

const (
	// spareLane keeps the slow calls that check a replica from delaying repairs.
	spareLane = "spare"
	// revealAfter is how long the checks for a spare may fail before the operator is told.
	revealAfter = 30 * time.Second
)

// spareKeeper deletes the replicas that moves have taken from this broker, each once a remaining replica has read its
// own copy and found it intact. Until then, damaged replicas can repair themselves from the spare. A spare that may
// have records which that replica has lost stays aside.
type spareKeeper struct {
	*shared
	inquiries map[string]*inquiry // by the spare's name; run owns them

	mu   sync.Mutex
	open map[string]Replica // the spares that have had to be read; only run changes it
}

// An inquiry is the search for a replica that vouches for one spare.
type inquiry struct {
	broker   int32
	from, to int64 // what that broker has yet to check
	skipped  bool  // a replica has skipped records that the spare has

	failures int
	failing  time.Time // since when
	pause    time.Duration
	due      time.Time
}

func (k *spareKeeper) run(ctx context.Context) {
	defer k.forgetExcept(nil)
	for ctx.Err() == nil {
		spares, wait := k.cfg.Aside.Spares(), maxPause
		k.forgetExcept(spares)
		for _, s := range spares {
			if ctx.Err() == nil {
				wait = min(wait, k.attend(ctx, s))
			}
		}
		var due <-chan time.Time
		if len(spares) > 0 {
			due = time.After(wait)
		}
		select {
		case <-ctx.Done():
		case <-k.cfg.Aside.SpareAdded():
		case <-due:
		}
	}
}

// attend takes the next step for a spare if it is due, and returns the time until the one after it.
func (k *spareKeeper) attend(ctx context.Context, s quarantine.Spare) time.Duration {
	q := k.inquiries[s.Name]
	if q == nil {
		q = &inquiry{broker: -1}
		k.inquiries[s.Name] = q
	}
	if wait := time.Until(q.due); wait > 0 {
		return wait
	}
	needless, err := k.inquire(ctx, s, q)
	if needless {
		k.remove(s)
	}
	if err == nil {
		k.cfg.Aside.NoteProgress(s.Name)
		return 0
	}
	q.failures++
	if q.failures == 1 {
		q.failing = time.Now()
	} else if time.Since(q.failing) >= revealAfter {
		k.cfg.Aside.Reveal(s.Name, "it was moved away, but "+err.Error())
	}
	q.broker, q.pause = -1, min(max(2*q.pause, minPause), maxPause)
	q.due = time.Now().Add(q.pause)
	return q.pause
}

// inquire lets a replica check some more of its log. After a failure, it starts again with the next one.
func (k *spareKeeper) inquire(ctx context.Context, s quarantine.Spare, q *inquiry) (needless bool, err error) {
	id := ID{s.TopicID, s.Partition}
	inSync, deleted := k.broker.InSync(id)
	switch {
	case deleted:
		return true, nil
	case len(inSync) == 0:
		return false, errors.New("no replica is in sync")
	case !slices.Contains(inSync, q.broker):
		q.broker, q.from, q.to = inSync[q.failures%len(inSync)], 0, math.MaxInt64
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var resp VouchResponse
	if _, err := k.broker.Call(ctx, q.broker, spareLane, VouchCall, VouchRequest{id, q.from, q.to, s.HighWatermark, s.LeaderEpoch, k.cfg.BrokerID, s.Name}, &resp); err != nil {
		return false, fmt.Errorf("broker %d cannot check its replica: %w", q.broker, err)
	}
	if resp.Unclean {
		return false, k.retain(s, "it was moved away, and a later election chose a replica that may lack its records")
	}
	if resp.Damaged {
		return false, errors.Join(fmt.Errorf("the replica on broker %d is damaged", q.broker), k.serve(s))
	}
	if resp.Blank > 0 && !q.skipped {
		if q.skipped, err = k.hasRecords(s, resp.Next-resp.Blank, resp.Next); err != nil {
			return false, fmt.Errorf("it cannot be compared with the replica on broker %d: %w", q.broker, err)
		}
	}
	if q.from, q.to = resp.Next, resp.To; q.from >= q.to && q.skipped { // only now, so that it has served all repairs
		return false, k.retain(s, "it was moved away, and has records that a remaining replica has skipped")
	}
	return q.from >= q.to, nil
}

// hasRecords reports whether a spare has an intact record among the offsets [from, to).
func (k *spareKeeper) hasRecords(s quarantine.Spare, from, to int64) (bool, error) {
	if err := k.serve(s); err != nil {
		return false, err
	}
	spare, _ := k.replica(s.Name)
	for from < to {
		p, err := spare.Log.Piece(from, to)
		if err != nil {
			return false, err
		}
		from = max(from+1, p.Next)
		if p.Missing || len(p.Batches) == 0 {
			continue
		}
		for b, err := range record.Split(p.Batches) {
			if err != nil || b.Count() > 0 {
				return err == nil, err
			}
		}
	}
	return false, nil
}

func (k *spareKeeper) retain(s quarantine.Spare, reason string) error {
	err := k.cfg.Aside.Retain(s, reason)
	if err == nil {
		k.forget(s.Name)
	}
	return err
}

// serve opens a spare for repairs to read.
func (k *spareKeeper) serve(s quarantine.Spare) error {
	if _, ok := k.replica(s.Name); ok {
		return nil
	}
	if _, err := k.cfg.Aside.Find(s.Name); err != nil { // Open would create it
		return err
	}
	l, err := log.Open(filepath.Join(k.cfg.DataDir, s.Name), log.DefaultConfig(), k.log.With("entry", s.Name),
		log.WithFS(k.cfg.FS), log.WithFiles(k.cfg.Files), log.WithTolerance(log.Tolerance{Alone: true, MaxEpoch: math.MaxInt32}))
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.open[s.Name] = Replica{ID: ID{s.TopicID, s.Partition}, Log: l, Committed: s.HighWatermark}
	return nil
}

func (k *spareKeeper) replica(name string) (Replica, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	r, ok := k.open[name]
	return r, ok
}

func (k *spareKeeper) remove(s quarantine.Spare) {
	k.forget(s.Name)
	k.log.Info("deleting a replica that was moved away", "topic", s.Topic, "partition", s.Partition)
	if err := k.cfg.Aside.RemoveSpare(s); err != nil && !errors.Is(err, fs.ErrNotExist) {
		k.log.Warn("cannot delete a replica that was moved away; the next start tries again", "entry", s.Name, "error", err)
	}
}

// forgetExcept ends the inquiries about all other spares, such as those that an operator has removed.
func (k *spareKeeper) forgetExcept(spares []quarantine.Spare) {
	gone := maps.Clone(k.inquiries)
	for _, s := range spares {
		delete(gone, s.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(gone)) {
		k.forget(name)
	}
}

func (k *spareKeeper) forget(name string) {
	delete(k.inquiries, name)
	k.mu.Lock()
	r, ok := k.open[name]
	delete(k.open, name)
	k.mu.Unlock()
	if ok {
		_ = r.Log.Close() // it was only read, and its directory may be gone
	}
}
