package cluster

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
)

// tierAuditor holds the store to the metadata. It keeps its own catalog, from the pointers as they are committed.
type tierAuditor struct {
	c         *cluster
	store     objectStore
	breakdown *time.Timer // begins the outage

	mu     sync.Mutex
	names  map[string]bool            // all that were ever uploaded; true if a sweep must find it
	chains map[string][]recordedChunk // by folder
}

// recordedChunk is a chunk that a pointer leads to.
type recordedChunk struct {
	remotelog.Entry
	batches []byte
}

// foreignChunk belongs to another cluster with the same prefix.
var foreignChunk = remotelog.Folder([16]byte{1}, 0) + remotelog.Name{End: 1, Version: 1, Era: 1}.String()

// newTierAuditor returns nil in runs without tiered topics.
func newTierAuditor(ctx context.Context, c *cluster) *tierAuditor {
	if c.plan.tiers == nil {
		return nil
	}
	c.trace.add("plan", anyPartition, "topics have %v; the store's moods are %v%v", c.plan.tiers.settings, c.plan.tiers.moods, c.plan.tiers)
	a := &tierAuditor{c: c, store: objectStore{c: c}, names: map[string]bool{}, chains: map[string][]recordedChunk{}}
	if err := a.store.Put(ctx, foreignChunk, strings.NewReader("foreign")); err != nil {
		c.history.abort(err)
	}
	return a
}

func (a *tierAuditor) chain(folder string) []recordedChunk {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.chains[folder]
}

func (a *tierAuditor) needs(name string) bool {
	folder, file := path.Split(name)
	return name == foreignChunk || slices.ContainsFunc(a.chain(folder), func(c recordedChunk) bool { return c.Name == file })
}

func (a *tierAuditor) uploading(m *machine, name string) {
	a.c.trace.add(m.String(), otherPartition, "uploads %s", name)
	// The sweep after an election or a deletion may be over before a leader that has not heard of it uploads.
	chunk, part, _ := a.owner(name)
	timely := part != nil && part.LeaderEpoch == chunk.LeaderEpoch
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, used := a.names[name]; used {
		a.c.history.violate(chunksAreKept, anyPartition, "%v uses the name %s again", m, name)
	}
	a.names[name] = timely
}

// owner returns the present state of a chunk's partition, or nil if that is deleted.
func (a *tierAuditor) owner(name string) (remotelog.Name, *metadata.Partition, *metadata.Tier) {
	chunk, _ := remotelog.ParseName(path.Base(name))
	img := a.c.auditor.newest()
	for t := range img.Topics() {
		for i, p := range t.Partitions {
			if strings.HasPrefix(name, remotelog.Folder(t.ID, int32(i))) {
				return chunk, p, img.Tier(t.ID, int32(i))
			}
		}
	}
	return chunk, nil, nil
}

// mustBeSwept reports whether an unneeded chunk has to go. That of an earlier leader may stay until the log start passes it.
func (a *tierAuditor) mustBeSwept(name string) bool {
	if chunk, part, pointer := a.owner(name); pointer != nil && chunk.LeaderEpoch != part.LeaderEpoch && chunk.End > pointer.Start {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.names[name]
}

func (a *tierAuditor) deleting(m *machine, name string) {
	a.c.trace.add(m.String(), otherPartition, "deletes %s", name)
	if a.needs(name) {
		a.c.history.violate(chunksAreKept, anyPartition, "%v deletes %s, which the metadata has not released", m, name)
	}
}

// audit checks the pointers that an entry of the metadata log has moved.
func (a *tierAuditor) audit(before, after *metadata.Image) {
	for key := range after.ChangedTiers(before) {
		was, is := cmp.Or(before.Tier(key.Topic, key.Partition), &metadata.Tier{Off: true}), after.Tier(key.Topic, key.Partition)
		folder := remotelog.Folder(key.Topic, key.Partition)
		var chain []recordedChunk
		if t, ok := after.TopicByID(key.Topic); ok && is != nil {
			of := target{t.Name, key.Partition}
			a.c.trace.add("metadata", of.traced(), "%v is tiered from %d to %d, version %d, off %t, epochs %v", of, is.Start, is.End, is.Version, is.Off, is.Epochs)
			var err error
			if chain, err = a.follow(of, folder, was, is); err != nil {
				a.c.history.violate(chunksCoverTheLog, of.traced(), "%v: %v", of, err)
			}
		}
		a.mu.Lock()
		a.chains[folder] = chain
		a.mu.Unlock()
	}
}

// follow returns the chain after a move of the pointer.
func (a *tierAuditor) follow(of target, folder string, was, is *metadata.Tier) (chain []recordedChunk, err error) {
	if !was.Off && (is.Start < was.Start || is.End < was.End) {
		return nil, fmt.Errorf("the offsets %d to %d become %d to %d", was.Start, was.End, is.Start, is.End)
	}
	ctx, known, next := context.Background(), a.chain(folder), is.Start
	load := func(ref remotelog.Ref) (*remotelog.Trailer, error) { return remotelog.Load(ctx, &a.store, folder, ref) }
	for e, err := range (remotelog.Chain{Folder: folder, Start: is.Start, Head: remotelog.Ref(is.Chunk)}).Walk(load, func(remotelog.Entry) bool { return true }) {
		c, at := recordedChunk{Entry: e}, slices.IndexFunc(known, func(c recordedChunk) bool { return c.Entry == e })
		switch {
		case err != nil:
			return nil, err
		case max(e.Base, is.Start) != next || at < 0 && e.Base < was.End && !was.Off:
			return nil, fmt.Errorf("%s begins at %d, after offset %d", e.Name, e.Base, next)
		case at >= 0:
			c = known[at]
		default:
			c.batches = make([]byte, e.DataBytes)
			if err := cmp.Or(a.store.ReadAt(ctx, folder+e.Name, c.batches, 0), a.admit(of, c)); err != nil {
				return nil, err
			}
		}
		chain, next = append(chain, c), e.End
	}
	if next != is.End {
		return nil, fmt.Errorf("the chunks end at %d instead of %d", next, is.End)
	}
	return chain, nil
}

// admit checks the records of a new chunk, which consumers may rely on from now on.
func (a *tierAuditor) admit(of target, c recordedChunk) error {
	entries, err := decodeEntries(c.batches)
	// A replica of the archive may have applied its retention while tiering was off.
	if err != nil || int64(len(entries)) != c.End-c.Base && (of.topic != archiveTopic || len(entries) > 0) {
		return cmp.Or(err, fmt.Errorf("%s has %d records", c.Name, len(entries)))
	}
	for _, e := range entries {
		if of.topic == topic {
			a.c.history.promised(tiersAgree, of.partition, e.offset, e.value)
		}
	}
	return nil
}

// tiered returns the batches in a partition's chunks.
func (a *tierAuditor) tiered(img *metadata.Image, of target) (batches []byte) {
	if t, ok := img.Topic(of.topic); ok {
		for _, c := range a.chain(remotelog.Folder(t.ID, of.partition)) {
			batches = append(batches, c.batches...)
		}
	}
	return batches
}

// batches returns a replica's batches, preceded by the tiered ones that it no longer needs to have.
func (m *machine) batches(img *metadata.Image, of target) ([]byte, error) {
	dir := filepath.Join(dataDir, of.String())
	local, err := m.drive.batches(dir)
	if err != nil || m.c.tiers == nil {
		return local, err
	}
	names, err := m.drive.ReadDir(dir)
	for _, name := range names {
		if base, ok := logfile.ParseName(name, logfile.LogSuffix); ok {
			tiered := m.c.tiers.tiered(img, of)
			return append(tiered[:len(tiered)-len(batchesFrom(tiered, base))], local...), nil
		}
	}
	return local, err
}

// contents returns the bytes of all objects.
func (a *tierAuditor) contents() (all []byte) {
	if a == nil {
		return nil
	}
	for _, o := range a.store.Objects("") {
		data := make([]byte, o.Size)
		if a.store.ReadAt(context.Background(), o.Name, data, 0) == nil {
			all = append(all, data...)
		}
	}
	return all
}

// settled fails until all records are uploaded, the disks have let go of them, and the store has nothing else.
func (a *tierAuditor) settled(context.Context) error {
	img := a.c.auditor.newest()
	for p := range int32(partitions) {
		for _, m := range a.c.machines {
			of := target{topic, p}
			if all, err := m.batches(img, of); err != nil || !bytes.Equal(all, a.tiered(img, of)) {
				return &violation{chunksCoverTheLog, p, fmt.Sprintf("the store does not have the same batches of %v as %v: %v", of, m, err)}
			}
			const mostRetained = 2000 + record.HeaderSize // local.retention.bytes and a segment
			if local, _ := m.drive.batches(filepath.Join(dataDir, of.String())); len(local) > mostRetained {
				return &violation{storeIsFreed, p, fmt.Sprintf("%v still has %d bytes of %v", m, len(local), of)}
			}
		}
	}
	for _, o := range a.store.Objects("") {
		if a.mustBeSwept(o.Name) && !a.needs(o.Name) {
			return &violation{storeIsFreed, otherPartition, fmt.Sprintf("the store still has %s", o.Name)}
		}
	}
	if left := img.TierPurges(); len(left) > 0 {
		return &violation{storeIsFreed, otherPartition, fmt.Sprintf("the metadata still lists the deleted topics %v", left)}
	}
	return nil
}
