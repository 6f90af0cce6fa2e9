package compare

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
)

// witness checks a backend's answers: every proposal reported as committed must be delivered on every replica, at the
// reported index, once, in order and unchanged. What one replica delivers, all must deliver.
type witness struct {
	filler []byte // random, so that a backend gains nothing by compressing

	mu        sync.Mutex
	serial    uint64
	committed map[uint64]uint64 // serial to index, as reported by the backend
	last      uint64            // the highest index in committed
	replicas  []deliveries
	moved     chan struct{}
}

// deliveries is what one replica has delivered.
type deliveries struct {
	index                 map[uint64]uint64 // by serial
	reached, newest       uint64            // the last index and the highest serial
	duplicated, reordered int
	changed               int
}

func (d *deliveries) add(e consensus.Entry) {
	d.reached = e.Index
	if e.Internal || len(e.Data) < 8 {
		return
	}
	serial := binary.BigEndian.Uint64(e.Data)
	if _, again := d.index[serial]; again {
		d.duplicated++
		return
	}
	if serial < d.newest {
		d.reordered++
	}
	d.index[serial], d.newest = e.Index, max(d.newest, serial)
}

// lacks returns how many of the given serials the replica should have delivered at their indexes, but did not.
func (d *deliveries) lacks(indexes map[uint64]uint64) (count int) {
	for serial, index := range indexes {
		if index <= d.reached && d.index[serial] != index {
			count++
		}
	}
	return count
}

func newWitness(replicas int, seed uint64) *witness {
	w := &witness{committed: map[uint64]uint64{}, moved: make(chan struct{})}
	for random := rand.New(rand.NewPCG(seed, 1)); len(w.filler) < 4<<20; {
		w.filler = binary.BigEndian.AppendUint64(w.filler, random.Uint64())
	}
	for range replicas {
		w.replicas = append(w.replicas, deliveries{index: map[uint64]uint64{}})
	}
	return w
}

// nextProposal returns the data of the next proposal, which begins with its serial number.
func (w *witness) nextProposal(size int) (data []byte, serial uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.serial++
	data = slices.Clone(w.content(w.serial, size))
	binary.BigEndian.PutUint64(data, w.serial)
	return data, w.serial
}

// content returns the data of a proposal before its serial number is written over the first 8 bytes.
func (w *witness) content(serial uint64, size int) []byte {
	return w.filler[serial*uint64(size)%uint64(len(w.filler)-size):][:size]
}

// intact reports whether an entry holds what was proposed.
func (w *witness) intact(e consensus.Entry) bool {
	size := len(e.Data)
	if size < 8 || size >= len(w.filler) {
		return e.Internal
	}
	return string(e.Data[8:]) == string(w.content(binary.BigEndian.Uint64(e.Data), size)[8:])
}

// everywhere reports whether all replicas have delivered an index.
func (w *witness) everywhere(index uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !slices.ContainsFunc(w.replicas, func(d deliveries) bool { return d.reached < index })
}

// answer records that a proposal was reported as committed.
func (w *witness) answer(serial, index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.committed[serial], w.last = index, max(w.last, index)
}

// watch notes what a replica delivers until ctx ends.
func (w *witness) watch(ctx context.Context, replica int, client consensus.Client) error {
	err := client.Subscribe(ctx, consensus.Metadata, 1, func(b consensus.Batch) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, e := range b.Entries {
			w.replicas[replica].add(e)
			if !w.intact(e) {
				w.replicas[replica].changed++
			}
		}
		close(w.moved)
		w.moved = make(chan struct{})
		return nil
	})
	if ctx.Err() != nil { // cancellation is the normal way to end a subscription
		err = nil
	}
	return err
}

// judge waits until every replica has delivered what was committed, and returns the violated guarantee, if any. A wait
// that is cut short proves nothing, and is an error.
func (w *witness) judge(ctx context.Context) (string, error) {
	for {
		w.mu.Lock()
		behind, moved := slices.IndexFunc(w.replicas, func(d deliveries) bool { return d.reached < w.last }), w.moved
		w.mu.Unlock()
		if behind < 0 {
			return w.broken(), nil
		}
		select {
		case <-moved:
		case <-time.After(stepTimeout):
			return fmt.Sprintf("replica %d did not deliver all committed changes", behind+1), nil
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

// broken describes any violation in the entries delivered so far.
func (w *witness) broken() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	for n, d := range w.replicas {
		if lost := d.lacks(w.committed); lost+d.duplicated+d.reordered > 0 {
			return fmt.Sprintf("of %d committed changes, replica %d lost %d, duplicated %d and reordered %d", len(w.committed), n+1, lost, d.duplicated, d.reordered)
		}
		if d.changed > 0 {
			return fmt.Sprintf("of %d committed changes, replica %d delivered %d with other data", len(w.committed), n+1, d.changed)
		}
	}
	for n, d := range w.replicas { // this also covers the proposals whose outcome was unknown
		if next := (n + 1) % len(w.replicas); d.lacks(w.replicas[next].index) > 0 {
			return fmt.Sprintf("replicas %d and %d delivered different entries at the same index", n+1, next+1)
		}
	}
	return ""
}
