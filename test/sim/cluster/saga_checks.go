package cluster

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/protocol/record"
)

// This file compares the chronicle with what the cluster serves and stores.

// checkEpochs fails if two brokers have acknowledged records in one leader epoch, although a metadata log on Raft had recorded it
// for the first. A consumer could not notice that the records which it has read are gone.
func (h *chronicle) checkEpochs(t target) {
	epochs := map[string]int32{} // by value
	for _, m := range h.c.machines {
		for _, e := range m.intactRecords(t.String()) {
			epochs[e.value] = e.epoch
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	recorded := map[int32]*fact{}
	for _, f := range h.records {
		epoch, found := epochs[f.value]
		if !found || h.era(f.before.process.founding).onDatabase {
			continue
		}
		if first := recorded[epoch]; first != nil && first.machine != f.machine {
			h.c.history.violate(epochsHaveOneLeader, anyPartition, "%v has acknowledged %v in epoch %d, and %v %v", first.machine, first, epoch, f.machine, f)
		}
		if f.before.epoch >= epoch {
			recorded[epoch] = f
		}
	}
}

// owedBy returns the facts that the history of a running machine must serve.
func (h *chronicle) owedBy(m *machine) []*fact {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := h.era(m.process.Load().founding)
	return slices.DeleteFunc(slices.Clone(e.owed), func(f *fact) bool { return e.doubtful[f] })
}

// checkServed compares facts with the records and the metadata that were read after their acknowledgement.
func (h *chronicle) checkServed(owed []*fact, served map[target][]entry, snapshot []byte) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range owed {
		switch log := served[f.target]; f.kind {
		case aRecord:
			if !h.mayBeDeleted[f.value] && !slices.ContainsFunc(log, func(e entry) bool { return e.offset == f.offset && e.value == f.value }) {
				return &violation{rightHistoryIsKept, anyPartition, fmt.Sprintf("the cluster does not serve %v", f)}
			}
		case aQuota:
			if !bytes.Contains(snapshot, []byte(f.value)) {
				return &violation{changesAreDurable, anyPartition, fmt.Sprintf("the cluster has lost %v", f)}
			}
		case aDeletion:
			if at := slices.IndexFunc(log, func(e entry) bool { return slices.Contains(f.deleted, e.value) }); at >= 0 {
				h.c.history.violate(deletedStaysGone, anyPartition, "the cluster serves %v despite %v", log[at], f)
			}
		}
	}
	return nil
}

// notePowerCut notes the records whose last copy on a node is lost while cut runs.
func (h *chronicle) notePowerCut(cut func()) {
	before := h.census()
	cut()
	after := h.census()
	h.mu.Lock()
	defer h.mu.Unlock()
	for value := range before {
		if !after[value] {
			h.unsynced[value] = true
		}
	}
}

// isExcused reports whether a record is among the last ones that a power cut and a failed database may lose together.
func (h *chronicle) isExcused(f *fact) bool {
	return f.database != nil && h.unsynced[f.value] && h.databaseFailed.Load()
}

// checkNothingIsLost requires every acknowledged record, of any history, to be in a replica or set aside.
func (h *chronicle) checkNothingIsLost() {
	kept := h.census()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range h.records {
		if !kept[f.value] && !h.mayBeDeleted[f.value] && !h.isExcused(f) {
			h.c.history.violate(nothingIsDestroyed, anyPartition, "%v, which %v has acknowledged, is on no disk", f, f.machine)
		}
	}
}

// valuePrefix begins every value, and a full stop ends it.
const valuePrefix = "fact-"

// census returns the values in all partitions and in all that is set aside.
func (h *chronicle) census() map[string]bool {
	values := map[string]bool{}
	for _, m := range h.c.machines {
		for _, t := range sagaPartitions {
			for _, e := range m.intactRecords(t.String()) {
				values[e.value] = true
			}
		}
		for name, content := range m.drive.Files() {
			if !strings.Contains(name, "aside") && !strings.Contains(name, "-stray/") {
				continue
			}
			for _, rest := range bytes.Split(content, []byte(valuePrefix))[1:] {
				number, _, _ := bytes.Cut(rest, []byte("."))
				values[valuePrefix+string(number)+"."] = true
			}
		}
	}
	return values
}

// intactRecords returns the records of a partition's directory up to the first hole, such as a power cut leaves.
func (m *machine) intactRecords(dir string) (all []entry) {
	batches, _ := m.drive.batches(filepath.Join(dataDir, dir)) // a partition that is missing has no records
	for b, err := range record.Split(batches) {
		if err != nil {
			break
		}
		entries, err := decodeEntries(b)
		if err != nil || (len(all) > 0 && b.BaseOffset() != all[len(all)-1].offset+1) {
			break
		}
		all = append(all, entries...)
	}
	return all
}
