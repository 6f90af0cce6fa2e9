package cluster

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/protocol/record"
)

// auditDestroyed checks that a log which the machine has just destroyed held the last copy of no acknowledged record.
// It looks only at the main topic, because no client or setting deletes its records. Bad disks are no excuse.
func (m *machine) auditDestroyed(g consensus.GroupID, log *directory) {
	held := m.c.acknowledgedIn(log)
	if len(held) == 0 {
		return
	}
	// The machine's own partitions usually have them all, which saves reading every disk.
	own := m.partitionBytes()
	held = slices.DeleteFunc(held, func(s survivor) bool { return bytes.Contains(own, s.Batch) })
	if s, ok := m.c.firstLost(held); ok {
		m.c.history.abort(&violation{lastCopiesAreKept, s.traced(), fmt.Sprintf("%v has destroyed loglet %d, which alone had %v", m, g, s)})
	}
}

// survivorsInLoglets returns the acknowledged batches in the backends' logs of all machines.
func (c *cluster) survivorsInLoglets() (left []survivor) {
	for _, m := range c.all() {
		for _, log := range m.groups.logs() {
			left = append(left, c.acknowledgedIn(log)...)
		}
	}
	return left
}

// acknowledgedIn returns the acknowledged batches of the main topic in a loglet's log. Their values tell the partition,
// so that the check does not depend on the labels.
func (c *cluster) acknowledgedIn(log *directory) (held []survivor) {
	for b, err := range record.Split(log.batches()) {
		if err != nil {
			break
		}
		entries, err := decodeEntries(b)
		if err != nil || len(entries) == 0 {
			continue
		}
		for p := range int32(partitions) {
			if c.history.hasPromised(p, entries[0]) {
				held = append(held, survivor{target{topic, p}, b})
			}
		}
	}
	return held
}

// batches returns the batches in a loglet's log after its snapshot.
func (d *directory) batches() (all []byte) {
	// After a lie the checksums may differ, and then a real node could read no further either.
	_ = loglet.Salvage(&remains{*d}, func(_ uint32, batches []byte) error {
		all = append(all, batches...)
		return nil
	})
	return all
}

// partitionBytes returns the batches of the main topic on the machine's disk, as far as they can be read.
func (m *machine) partitionBytes() (all []byte) {
	for p := range int32(partitions) {
		batches, _ := m.drive.batches(filepath.Join(dataDir, target{topic, p}.String())) // firstLost looks further
		all = append(all, batches...)
	}
	return all
}

// firstLost returns the first batch that is in no partition, backend's log or store, and is not set aside. The commit
// log counts by itself only on a machine whose broker has not replayed it.
func (c *cluster) firstLost(wanted []survivor) (lost survivor, ok bool) {
	if len(wanted) == 0 {
		return survivor{}, false
	}
	all := c.tiers.contents()
	for _, m := range c.all() {
		for name, content := range m.drive.Files() {
			if strings.HasSuffix(name, ".log") || strings.Contains(name, "aside") || !m.recovered.Load() {
				all = append(all, content...)
			}
		}
		all = append(all, m.partitionBytes()...)
		for _, log := range m.groups.logs() {
			all = append(all, log.batches()...)
		}
	}
	for _, s := range wanted {
		if !bytes.Contains(all, s.Batch) && !s.retriedIn(all) {
			return s, true
		}
	}
	return survivor{}, false
}
