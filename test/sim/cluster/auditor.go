package cluster

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/sim/shim"
)

// auditor keeps the one history of the metadata: it applies each entry at the instant that the first
// broker receives it, and holds all brokers to the result. At each change it checks the disks of the
// in-sync replicas, and so finds a replica that could lose records even if it is never elected.
type auditor struct {
	c      *cluster
	forced atomic.Bool // an operator has asked for an unclean election

	mu       shim.Mutex // held while the disks are read
	history  []position // by index; the first stands for the empty log
	founding string     // of the cluster that the history belongs to
	freeze   freeze     // the latest one
	aborted  time.Time  // when the latest switch was given up
}

// position is an entry, and the image after it.
type position struct {
	entry    consensus.Entry
	image    *metadata.Image
	snapshot []byte // of image, once a broker has shown one
}

func newAuditor(c *cluster) *auditor {
	return &auditor{c: c, history: []position{{image: metadata.Empty()}}}
}

// follows reports whether a process belongs to the cluster. Only bad disks may be of another founding.
func (a *auditor) follows(p *process) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.founding = cmp.Or(a.founding, p.founding)
	if a.founding != p.founding && !p.m.spoiled.Load() {
		a.c.history.violate(oneFounding, anyPartition, "%v belongs to founding %s, and another node to %s", p.m, p.founding, a.founding)
	}
	return a.founding == p.founding && !a.c.history.excused.Load()
}

// forget prepares for a new cluster on the same machines.
func (a *auditor) forget() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.founding, a.history = "", a.history[:1]
}

// newest returns the newest image that any broker can have.
func (a *auditor) newest() *metadata.Image {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.history[len(a.history)-1].image
}

// applied checks an entry that a broker receives, and returns the images before and after it.
func (a *auditor) applied(m *machine, e consensus.Entry) (before, after *metadata.Image) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last := a.history[len(a.history)-1].image
	switch {
	case e.Index <= last.Index:
		if known := a.history[e.Index].entry; e.Term != known.Term || !bytes.Equal(e.Data, known.Data) {
			a.c.history.violate(imagesAgree, anyPartition, "%v receives another entry at position %d than an earlier broker (terms %d and %d)", m, e.Index, e.Term, known.Term)
		}
		return a.history[e.Index-1].image, a.history[e.Index].image
	case e.Index > last.Index+1 || e.Term < last.Term:
		a.c.history.violate(positionsGrow, anyPartition, "%v receives position %d in term %d, but the log ends at %d in term %d", m, e.Index, e.Term, last.Index, last.Term)
		return last, last
	}
	next, err := replay(last, e)
	if err != nil {
		a.c.history.violate(imagesAgree, anyPartition, "%v receives an entry at position %d that does not apply: %v", m, e.Index, err)
		return last, last
	}
	e.Data = slices.Clone(e.Data)
	a.history = append(a.history, position{entry: e, image: next})
	if a.c.tiers != nil {
		a.c.tiers.audit(last, next)
	}
	a.audit(last, next)
	a.auditMigration(last, next)
	a.auditSwitch(last, next)
	a.traceLoglets(last, next)
	return last, next
}

func replay(img *metadata.Image, e consensus.Entry) (*metadata.Image, error) {
	d, gate := metadata.NewDelta(img), img.Gate
	err := d.Apply(&gate, e)
	return d.Image(e.Index, gate.Term, gate), err
}

// shown checks a snapshot that a broker saves or installs.
func (a *auditor) shown(m *machine, snapshot []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	at, err := metadata.ReadSnapshotHeader(bytes.NewReader(snapshot))
	if err != nil || at.Index >= uint64(len(a.history)) {
		a.c.history.violate(imagesAgree, anyPartition, "%v has a snapshot that is unreadable, or ahead of every broker: %v", m, err)
		return
	}
	known := &a.history[at.Index]
	if known.snapshot == nil {
		var out bytes.Buffer
		if err := known.image.WriteSnapshot(&out); err != nil {
			a.c.history.abort(err)
		}
		known.snapshot = out.Bytes()
	}
	if !bytes.Equal(snapshot, known.snapshot) {
		a.c.history.violate(imagesAgree, anyPartition, "%v has a snapshot at position %d that differs from the image there", m, at.Index)
	}
}

func (a *auditor) audit(before, after *metadata.Image) {
	t, ok := after.Topic(topic)
	if !ok {
		return
	}
	for p := range int32(partitions) {
		was, is := before.Partition(t.ID, p), after.Partition(t.ID, p)
		if was == nil || reflect.DeepEqual(was, is) {
			continue
		}
		a.c.trace.add("metadata", p, "partition %d has leader %d in epoch %d, ISR %v, ELR %v, replicas %v, slot %+v", p, is.Leader, is.LeaderEpoch, is.ISR, is.ELR, is.Replicas, is.Slot)
		if is.LeaderEpoch < was.LeaderEpoch {
			a.c.history.violate(offsetsGrow, p, "the epoch of partition %d falls from %d to %d", p, was.LeaderEpoch, is.LeaderEpoch)
		}
		if is.UncleanEpoch > was.UncleanEpoch && !was.OnLoglet() {
			a.auditUncleanElection(after, is, p)
		}
		if !is.OnLoglet() || is.Leader > 0 {
			a.c.history.led(p, is.LeaderEpoch, is.Leader)
		}
		for _, m := range a.c.all() {
			if m.mustBeComplete(is) || !m.spoiled.Load() && m.mustBeComplete(was) {
				a.auditReplica(after, m, p)
			}
		}
	}
}

// auditUncleanElection requires all replicas to have taken part in an unclean election that no operator has allowed.
func (a *auditor) auditUncleanElection(img *metadata.Image, is *metadata.Partition, p int32) {
	if a.forced.Load() || a.c.plan.settings["unclean.leader.election.enable"] == "true" {
		return
	}
	for _, id := range is.Replicas {
		if b, ok := img.Broker(id); ok && b.Fenced {
			a.c.history.violate(electionsWait, p, "broker %d may lack records of partition %d, and leads without broker %d", is.Leader, p, id)
		}
	}
}

// mustBeComplete reports whether the metadata relies on a machine to have every committed record.
func (m *machine) mustBeComplete(p *metadata.Partition) bool {
	switch id := int32(m.host); {
	case p.OnLoglet(): // the backend's log holds what a member has not applied
		return false
	case !m.spoiled.Load():
		return slices.Contains(p.Candidates(), id)
	case m.foundDamage.Load(): // as when the commit log continues an older copy; it may lead while it is repaired (ADR 0026)
		return false
	default:
		return !m.c.plan.mishap.is(rots|blocks) && p.Leader != metadata.NoLeader && slices.Contains(p.ISR, id)
	}
}

func (a *auditor) auditReplica(img *metadata.Image, m *machine, p int32) {
	if !m.recovered.Load() {
		return // its files may be torn
	}
	batches, err := m.batches(img, target{topic, p})
	log, damaged := decodeEntries(batches)
	if err := cmp.Or(err, damaged); err != nil {
		a.c.history.violate(inSyncIsComplete, p, "partition %d is unreadable on %v: %v", p, m, err)
	}
	if offset, lost, ok := a.c.history.firstMissing(p, log); ok {
		a.c.history.violate(inSyncIsComplete, p, "%v is in the ISR or ELR of partition %d without %q at offset %d", m, p, lost.value, offset)
	}
}
