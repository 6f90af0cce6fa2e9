package loglet

import (
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// A fate is what a node has to do with a stored log.
type fate int

const (
	keep      fate = iota // nothing
	inspect               // read it, and ask again
	copyAside             // set aside a copy before the log is trimmed or its labels are replaced
	setAside              // never destroy it, and set it aside with its backend's directory
	evacuate              // set aside the records in doubt from the store, and ask again
	destroy               // remove this node's group; a store keeps the log for the other members
	retire                // remove this node's group, and the log of all members from the store
)

// A finding is the answer to a question that may not have been asked yet.
type finding int

const (
	unknown finding = iota
	none
	some
)

// evidence is what this node knows about one stored log.
type evidence struct {
	broker int32 // this node
	labels []Label
	// stranded is whether the log may have the last copy of records whose partition has left it by an unclean election.
	// Unlike the labels, it also covers slots that were never labeled.
	stranded finding
	// drained has the slots whose partitions had all of the log's records durably when they left. A later record is stranded.
	drained map[uint32]bool

	starting bool // the node has not launched a backend yet
	unborn   bool // the node's first image did not have the loglet yet

	onStore    bool
	hasAside   bool   // the node has a place for a store's records
	sawEnd     bool   // this node's member ran until the loglet was removed
	slots      uint32 // how many the loglet had by then
	saved      bool   // the records in doubt have been copied from the store
	gone       bool   // another member has retired the log
	unreadable bool   // the log in the store is damaged
}

// fateOf decides what becomes of a loglet's log, and says why. Unless the node is starting, img must not show the removal
// of a loglet whose member still runs.
//
// A partition that leaves with a seal, or is deleted, needs the log no longer. One that leaves by an unclean election
// may have its last acknowledged records nowhere else. The first row that applies decides:
//
//	when         the log                                fate       because
//	-----------  -------------------------------------  ---------  --------------------------------------------------
//	the node     is newer than the metadata             setAside   the metadata will give its id to another loglet
//	starts       is in a store                          keep       its records are not in this node's directory
//	             has stranded records, or a label of    copyAside  a crash may have taken them from the partition,
//	             a partition that has left uncleanly               and the backend would trim or destroy them
//	             may have a slot without a label        inspect    only its entries tell whether any are stranded
//	             otherwise                              keep       the other rows apply once the node runs
//
//	the loglet   is local, and has stranded records     copyAside  the next checkpoint would trim them
//	exists       otherwise                              keep       in a store, see strays
//
//	it has been  was retired by another member          destroy    only this node's group is left
//	removed,     has had its records in doubt saved     retire     lost members would never release it
//	and used     had only partitions that left cleanly  retire     this member has seen all of them leave
//	a store      can be read and set aside              evacuate   this member cannot tell what it holds
//
//	it has been  has stranded records                   setAside   they may be the last copy
//	removed      has a label neither released nor       setAside   likewise, or the metadata has gone back
//	             drained
//	             has a partition whose replica on this  keep       the in-sync replicas may lose what it still has
//	             node is out of sync
//	             otherwise                              destroy    its records are in partitions, or deleted on record
func fateOf(id consensus.GroupID, e evidence, img *metadata.Image) (_ fate, reason string) {
	g := StoredGroup{ID: id, Labels: e.labels}
	switch {
	case e.starting:
		return fateAtStart(g, e, img)
	case !g.removed(img) && e.needsCopy():
		return copyAside, leftUncleanly
	case !g.removed(img):
		return keep, "its loglet exists"
	case e.onStore:
		return fateInStore(g, e, img)
	}
	return fateOnNode(g, e, img)
}

const (
	leftUncleanly = "a partition has left it by an unclean election"
	notCaughtUp   = "this node has not caught up with one of its partitions"
)

func fateAtStart(g StoredGroup, e evidence, img *metadata.Image) (_ fate, reason string) {
	switch {
	case e.unborn:
		return setAside, "it is newer than the metadata"
	case e.onStore:
		return keep, "it is in a store"
	case e.stranded == some || g.forsaken(img):
		return copyAside, leftUncleanly
	case e.stranded == unknown && g.mayHoldUnlabeled(img) && hasUncleanPartition(img):
		return inspect, "a partition without a label may have left it by an unclean election"
	}
	return keep, "running its backend loses no record"
}

func fateInStore(g StoredGroup, e evidence, img *metadata.Image) (_ fate, reason string) {
	knowsAll := e.sawEnd && len(g.Labels) == int(e.slots)
	switch {
	case e.gone:
		return destroy, "another member has retired it"
	case e.saved:
		return retire, "the records in doubt are set aside"
	case knowsAll && e.stranded != some && g.released(img):
		return retire, "all its partitions have left cleanly"
	case e.hasAside && !e.unreadable:
		return evacuate, "it may hold the last copy of a record"
	}
	return fateOnNode(g, e, img) // which leaves the log in the store
}

func fateOnNode(g StoredGroup, e evidence, img *metadata.Image) (_ fate, reason string) {
	needed := func(l Label) bool { return !l.released(img) && !e.drained[l.Slot] }
	switch {
	case e.stranded == some:
		return setAside, leftUncleanly
	case slices.ContainsFunc(g.Labels, needed):
		return setAside, "the metadata does not show that all its partitions have left cleanly"
	case slices.ContainsFunc(g.Labels, func(l Label) bool { return l.isBehindOn(e.broker, img) }):
		return keep, notCaughtUp
	}
	return destroy, "its partitions have its records, or were deleted"
}

// needsCopy reports whether a member must neither trim its log nor replace the labels, until a copy is set aside.
func (e evidence) needsCopy() bool { return e.stranded == some && !e.onStore }

// removed reports whether img records the removal of the group's loglet.
func (g StoredGroup) removed(img *metadata.Image) bool {
	_, exists := img.Loglet(g.ID)
	return !exists && g.ID < img.NextLoglet()
}

// released reports whether all of the group's labels are released.
func (g StoredGroup) released(img *metadata.Image) bool {
	return !slices.ContainsFunc(g.Labels, func(l Label) bool { return !l.released(img) })
}

// released reports whether img shows that the label's partition was deleted, or has left with a seal.
func (l Label) released(img *metadata.Image) bool {
	p := img.Partition(l.Topic, l.Partition)
	if p == nil {
		return img.TopicDeleted(l.Topic)
	}
	return p.LeaderEpoch > l.Epoch && p.UncleanEpoch <= l.Epoch
}

// isBehindOn reports whether a broker has a replica of the label's partition that is not in sync.
func (l Label) isBehindOn(broker int32, img *metadata.Image) bool {
	p := img.Partition(l.Topic, l.Partition)
	return p != nil && slices.Contains(p.Replicas, broker) && !slices.Contains(p.ISR, broker)
}

// forsaken reports whether a labeled partition has left the group by an unclean election, while the loglet continues.
func (g StoredGroup) forsaken(img *metadata.Image) bool {
	return !g.removed(img) && slices.ContainsFunc(g.Labels, func(l Label) bool {
		p := img.Partition(l.Topic, l.Partition)
		return p != nil && p.UncleanEpoch > l.Epoch
	})
}

// mayHoldUnlabeled reports whether a partition may have joined and left since the labels were stored. It reports false
// for a group that its labels protect, which is kept anyway.
func (g StoredGroup) mayHoldUnlabeled(img *metadata.Image) bool {
	l, exists := img.Loglet(g.ID)
	if !exists {
		return g.released(img)
	}
	labeled := g.highestLabel()
	if labeled >= l.Slots {
		return false
	}
	present := g.Slots(img)
	for slot := l.Slots; slot > labeled; slot-- {
		if _, ok := present[slot]; !ok {
			return true
		}
	}
	return false
}

func (g StoredGroup) highestLabel() (slot uint32) {
	for _, l := range g.Labels {
		slot = max(slot, l.Slot)
	}
	return slot
}

func hasUncleanPartition(img *metadata.Image) bool {
	for t := range img.Topics() {
		for _, p := range t.Partitions {
			if p.UncleanEpoch > 0 {
				return true
			}
		}
	}
	return false
}
