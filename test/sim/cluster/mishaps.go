package cluster

import (
	"bytes"
	"context"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol/record"
)

// mishap is something that happens to disks.
type mishap struct {
	text    string
	victims int
	spoil   func(*incident, *machine)
	// mend is what an operator does for a victim once the others have shown that they serve without it. If it is nil,
	// the victim must return by itself.
	mend   func(*incident, *machine)
	traits trait
}

type trait int

const (
	// outdates marks an older copy. Only a peer that has seen a later state can recognize one, so all nodes start together.
	outdates       trait = 1 << iota
	ofOnePartition       // its election waits for a peer, so the nodes may start at any time
	rots                 // the files no longer decode
	strikesRunning       // no node is stopped
	needsStranger        // a disk of an earlier founding
	needsLoglets
	syncsLazily
	mayExit // the victim may refuse to run
	// mayBeRemoved marks a join that is interrupted. If it has removed the old replica and added no new one, the old disk
	// looks like that of a node which an operator has removed.
	mayBeRemoved
	staysDown // the victim does not start until it is mended
	blocks    // the cluster need not serve until it is mended
	fatal     // the cluster need not recover; it must only keep the records that are left
)

func (m mishap) is(t trait) bool { return m.traits&t != 0 }

var mishaps = []mishap{
	{"a disk dies", 1, (*incident).empty, (*incident).replace, staysDown},
	{"a disk is emptied", 1, (*incident).empty, (*incident).replace, 0},
	{"a disk is replaced", 1, (*incident).replace, nil, 0},
	{"a disk is mounted late", 1, (*incident).empty, (*incident).putBack, 0},
	{"a disk is mounted late on a node that may join", 1, (*incident).replace, (*incident).putBack, mayBeRemoved},
	{"a disk is swapped for one of another founding", 1, (*incident).estrange, (*incident).putBack, needsStranger},
	{"a disk is rolled back", 1, (*incident).rollBack, nil, outdates},
	{"a partition is removed", 1, (*incident).removePartition, nil, 0},
	{"a partition is rolled back", 1, (*incident).rollBackPartition, nil, outdates | ofOnePartition},
	{"a metadata log is removed", 1, func(_ *incident, m *machine) { clear(m.stored.directories) }, nil, 0},
	{"a metadata log is rolled back", 1, (*incident).rollBackLog, nil, outdates},
	{"the loglets of a disk are removed", 1, func(_ *incident, m *machine) { m.groups.erase() }, nil, needsLoglets},
	{"a disk loses its unsynced records", 1, (*incident).dropCache, nil, syncsLazily},
	{"a stopped disk rots", 1, (*incident).rot, nil, rots},
	{"a running disk rots", 1, (*incident).rot, nil, rots | strikesRunning},
	{"any file of a stopped disk rots", 1, (*incident).rotAnywhere, (*incident).replace, rots | mayExit},
	{"each stopped disk rots in another place", 3, (*incident).rot, nil, rots},
	{"each running disk rots in another place", 3, (*incident).rot, nil, rots | strikesRunning},
	{"a member of a loglet is replaced, and another lacks a partition", 2, (*incident).weakenLoglet, nil, needsLoglets},
	{"two disks are swapped", 2, (*incident).swap, (*incident).putBack, blocks},
	{"two disks are mounted late", 2, (*incident).empty, (*incident).putBack, blocks},
	{"two disks are of another founding", 2, (*incident).estrange, (*incident).putBack, blocks | needsStranger},
	{"two disks are rolled back", 2, (*incident).rollBack, nil, fatal},
	{"two replicas are removed", 2, (*incident).removePartition, nil, fatal},
	{"two replicas are rolled back", 2, (*incident).rollBackPartition, nil, fatal},
	{"all metadata logs are rolled back", 3, (*incident).rollBackMetadata, nil, fatal},
}

// Disks is like Run, for the series in which an operator mistreats disks.
func Disks(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	return run(ctx, seed(number), diskPlan(seed(number)), w, verbose)
}

// diskPlan takes the mishaps in turn.
func diskPlan(s seed) plan {
	p, r := planWithoutMoves(s), s.stream("disks")
	p.distance, p.inPlaceBytes = distanceOf(s), inPlaceBytesOf(s)
	p.mishap = &mishaps[int(s)%len(mishaps)]
	p.faults, p.ambushes, p.learner, p.reassignments, p.switching = nil, nil, 0, false, false
	p.guest = oneOf(r, "", "", "", staysObserver)
	p.settings["min.insync.replicas"], p.settings["transaction.state.log.min.isr"] = "2", "2"
	p.settings["replica.high.watermark.checkpoint.interval.ms"] = "500"
	if p.mishap.is(fatal) {
		p.settings["unclean.leader.election.enable"] = oneOf(r, "true", "false")
	}
	if p.mishap.is(rots) {
		p.settings["log.scrub.interval.ms"] = "5000"
		p.settings["log.cleaner.backoff.ms"] = "3600000" // a repair seals a segment, which would then be compacted
	}
	switch {
	case p.mishap.is(syncsLazily):
		p.settings["wal.sync"] = "os"
	case p.mishap.is(needsLoglets) || r.IntN(2) == 0:
		p.addMoves(r)
	}
	p.addSkew(s)
	return p
}

func (*incident) empty(m *machine) { m.mountVolume(volume{}) }

func (i *incident) replace(m *machine) {
	i.empty(m)
	m.cfg.Cluster.Join = true
}

func (i *incident) putBack(m *machine)  { m.mountVolume(i.latest[m.host]) }
func (i *incident) rollBack(m *machine) { m.mountVolume(i.older[m.host]) }
func (i *incident) estrange(m *machine) { m.mountVolume(i.strangers[m.host]) }

func (i *incident) swap(m *machine) {
	m.mountVolume(i.latest[i.victims[1-slices.Index(i.victims, m)].host])
}

func (i *incident) dropCache(m *machine) { m.drive.Crash(i.rand) }

func (i *incident) partitionDir() string { return filepath.Join(dataDir, i.partition.String()) }

func (i *incident) removePartition(m *machine) { m.drive.Restore(i.partitionDir(), nil) }

func (i *incident) rollBackPartition(m *machine) {
	m.drive.Restore(i.partitionDir(), i.older[m.host].files)
}

// weakenLoglet leaves one whole copy of the partition, and two of its loglet. It spares a partition that is on its
// way to in-sync replicas, because the victims may be its only candidates.
func (i *incident) weakenLoglet(m *machine) {
	t, _ := i.auditor.newest().Topic(i.partition.topic)
	if slot := t.Partitions[i.partition.partition].Slot; m == i.victims[0] {
		i.replace(m)
	} else if slot != nil && slot.Stage == metadata.Carried {
		i.removePartition(m)
	}
}

func (i *incident) rollBackLog(m *machine) {
	m.stored.directories = cloneDirectories(i.older[m.host].place.directories)
}

// rollBackMetadata takes every node's memory along, so that only the partitions know of what came later.
func (i *incident) rollBackMetadata(m *machine) {
	older := i.older[m.host].clone()
	m.stored.place = older.place
	m.drive.Restore(filepath.Join(dataDir, "identity"), older.files)
}

// rot flips a bit in a batch that all replicas have. No two machines choose the same batch.
func (i *incident) rot(m *machine) {
	type extent struct {
		file     string
		at, size int
	}
	var batches []extent
	files, count := m.drive.Files(), 0
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if filepath.Dir(name) != i.partitionDir() || !strings.HasSuffix(name, ".log") {
			continue
		}
		at := 0
		for b, err := range record.Split(files[name]) {
			count++
			if err == nil && count%brokers == m.host-1 && b.LastOffset() < i.replicated {
				batches = append(batches, extent{name, at, len(b)})
			}
			at += len(b)
		}
	}
	if len(batches) > 0 {
		b := oneOf(i.rand, batches...)
		at := i.rand.IntN(b.size)
		i.trace.add("FAULT", anyPartition, "%v: byte %d of the batch at %d in %s rots", m, at, b.at, b.file)
		m.drive.Rot(b.file, b.at+at, 1<<i.rand.IntN(8))
	}
}

// rotAnywhere also strikes indexes, checkpoints, the commit log and the directory's own files.
func (i *incident) rotAnywhere(m *machine) {
	files := m.drive.Files()
	name := oneOf(i.rand, slices.Sorted(maps.Keys(files))...)
	at := i.rand.IntN(1 + len(bytes.TrimRight(files[name], "\x00")))
	i.trace.add("FAULT", anyPartition, "%v: byte %d of %s rots", m, at, name)
	m.drive.Rot(name, at, 1<<i.rand.IntN(8))
}
