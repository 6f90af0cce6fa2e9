package metadata

import (
	"iter"
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus"
)

// InSyncReplicas is the value of quorate.replication that names no backend.
const InSyncReplicas = "isr"

// FirstLoglet is the lowest id of a loglet. Lower group ids are reserved.
const FirstLoglet = consensus.Metadata + 1

// MaxUnrecordedTerms is how far a loglet's members may go beyond the Terms in their image. It bounds the leader
// epochs that a loglet can have used without the controller's knowledge.
const MaxUnrecordedTerms = 1000

// A Loglet is one group of one consensus backend that replicates partitions. Its members never change.
type Loglet struct {
	ID      consensus.GroupID
	Backend string
	Members []consensus.Member // the preferred leader, then the others by broker id

	// Terms counts the terms in its log up to that of Leader. Each raises the leader epoch of its partitions by one.
	Terms  int32
	Leader int32   // NoLeader if none is known
	InSync []int32 // the members that keep up; no guarantee depends on it

	Formed    bool   // every member has created the group, so none may create it again
	Returning bool   // the leader should hand over to the preferred leader
	Ending    string // why its partitions must leave, or ""

	Slots      uint32 // how many partitions it has ever carried
	Partitions int    // how many have a Slot in it now; derived, and ignored in records
}

// Brokers returns the members' brokers, in the order of Members.
func (l *Loglet) Brokers() []int32 {
	ids := make([]int32, len(l.Members))
	for n, m := range l.Members {
		ids[n] = m.BrokerID
	}
	return ids
}

// Member returns a broker's member. Its ReplicaID names the disk that the broker had when the loglet was created.
func (l *Loglet) Member(broker int32) (consensus.Member, bool) {
	n := slices.IndexFunc(l.Members, func(m consensus.Member) bool { return m.BrokerID == broker })
	if n < 0 {
		return consensus.Member{}, false
	}
	return l.Members[n], true
}

// Matches reports whether l is the kind of loglet for a partition with these replicas.
func (l *Loglet) Matches(backend string, replicas []int32) bool {
	return l.Backend == backend && len(l.Members) == len(replicas) && l.Members[0].BrokerID == replicas[0] &&
		!slices.ContainsFunc(l.Members, func(m consensus.Member) bool { return !slices.Contains(replicas, m.BrokerID) })
}

// Ready reports whether partitions may join now.
func (l *Loglet) Ready() bool {
	return l.Formed && l.Leader != NoLeader && len(l.InSync) == len(l.Members) && !l.Returning && l.Ending == ""
}

// Majority returns the smallest majority of n replicas.
func Majority(n int) int { return n/2 + 1 }

// Stage is how far a partition is on its way through a loglet.
type Stage int32

// The stages, in order. A partition may also return to in-sync replicas from Joining.
const (
	Joining Stage = iota + 1 // its in-sync replicas still decide; their leader prepares the join
	Carried                  // the loglet decides
	Leaving                  // the loglet decides until it has sealed the partition
)

// A Slot is a partition's place in a loglet.
type Slot struct {
	Loglet consensus.GroupID
	Stage  Stage
	// Number names the partition in the loglet's entries, and is never reused. Offset is where its log ended
	// when it joined. Both are zero while it is Joining.
	Number uint32
	Offset int64
}

// OnLoglet reports whether a loglet decides what the partition holds. Leader, LeaderEpoch and ISR then follow the loglet.
func (p *Partition) OnLoglet() bool { return p.Slot != nil && p.Slot.Stage != Joining }

// An Offer says whether and where a broker can run a backend for topics.
type Offer struct {
	Backend    string // as in quorate.replication
	Address    string // where its peers dial it, host:port
	MaxGroups  int32
	MaxMembers int32  // of a group; 0 if it is not known
	Unable     string // why it cannot carry topics on this broker, or ""
	Trouble    string // why it has just failed to run, or ""
	// Plugin is the name that its plugin reports, as in quorate.replication, or "" if that is not known, or is the
	// name of one of the broker's backends.
	Plugin string
}

// StillChecking is Offer.Unable until a broker has queried a new plugin.
const StillChecking = "the node is still checking the plugin, so try again in a few seconds"

// Offers returns a broker's offers, sorted by backend. They outlast its restarts.
func (i *Image) Offers(broker int32) []Offer {
	if b, ok := i.brokers[broker]; ok {
		return b.Offers
	}
	return nil
}

// Offer returns a broker's offer of a backend.
func (i *Image) Offer(broker int32, backend string) (Offer, bool) {
	for _, o := range i.Offers(broker) {
		if o.Backend == backend {
			return o, true
		}
	}
	return Offer{}, false
}

// Loglet returns a loglet by id.
func (i *Image) Loglet(id consensus.GroupID) (*Loglet, bool) {
	l, ok := i.loglets[id]
	return l, ok
}

// HasDisk reports whether a broker is a member of l, and still has the disk with which it became one.
func (i *Image) HasDisk(l *Loglet, broker int32) bool {
	m, member := l.Member(broker)
	b, registered := i.Broker(broker)
	return member && registered && b.Replica == m.ReplicaID
}

// HasDisk is Image.HasDisk.
func (d *Delta) HasDisk(l *Loglet, broker int32) bool { return d.next.HasDisk(l, broker) }

// Loglets yields every loglet, in order of their ids.
func (i *Image) Loglets() iter.Seq[*Loglet] {
	return func(yield func(*Loglet) bool) {
		for _, id := range slices.Sorted(maps.Keys(i.loglets)) {
			if !yield(i.loglets[id]) {
				return
			}
		}
	}
}

// OpenLoglet returns the loglet that takes partitions with these replicas, if there is one.
func (i *Image) OpenLoglet(backend string, replicas []int32) (*Loglet, bool) {
	for _, l := range i.loglets { // the controller creates no second one
		if l.Ending == "" && l.Matches(backend, replicas) {
			return l, true
		}
	}
	return nil, false
}

// NextLoglet returns the id of the next loglet. Ids are never reused.
func (i *Image) NextLoglet() consensus.GroupID { return max(FirstLoglet, i.nextLoglet) }

// Loglet is Image.Loglet.
func (d *Delta) Loglet(id consensus.GroupID) (*Loglet, bool) { return d.next.Loglet(id) }

// Loglets is Image.Loglets.
func (d *Delta) Loglets() iter.Seq[*Loglet] { return d.next.Loglets() }

// OpenLoglet is Image.OpenLoglet.
func (d *Delta) OpenLoglet(backend string, replicas []int32) (*Loglet, bool) {
	return d.next.OpenLoglet(backend, replicas)
}

// NextLoglet is Image.NextLoglet.
func (d *Delta) NextLoglet() consensus.GroupID { return d.next.NextLoglet() }

// Offer is Image.Offer.
func (d *Delta) Offer(broker int32, backend string) (Offer, bool) {
	return d.next.Offer(broker, backend)
}
