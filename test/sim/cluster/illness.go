package cluster

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/test/sim/shim"
)

// The longest outages that an illness may cause. They are the targets of docs/guarantees.md, plus a client's retry.
const (
	networkOutage = 6 * time.Second
	diskOutage    = 11 * time.Second
)

// illness is a fault that leaves a node alive, but unable to do some of its work.
type illness struct {
	faultKind
	outage   time.Duration // the longest that a client may wait
	symptoms symptom
}

type symptom int

const (
	ofLink        symptom = 1 << iota // between BROKER and NEXT; either of them may be sidelined
	erratic                           // the node still works now and then, and so may keep its roles
	onController                      // it affects no other node
	snags                             // a goroutine must get stuck
	slowsDown                         // the node's own partitions still work, slowly
	ofLoglets                         // the node can still lead a partition that is on no loglet
	onCoordinator                     // it affects no other node
	onMember                          // it affects only a member of a loglet
	onFollower                        // it affects only a follower of a partition that is on no loglet
	onLeader                          // it affects only a leader of a partition
)

func (i illness) is(t symptom) bool { return i.symptoms&t != 0 }

var illnesses = []illness{
	ofNetwork("BROKER is cut off from the other brokers", 0, (*machine).isolate),
	ofNetwork("BROKER cannot send to the other brokers", 0, func(m *machine, d time.Duration) { m.cutPeers(d, true) }),
	ofNetwork("BROKER cannot receive from the other brokers", 0, func(m *machine, d time.Duration) { m.cutPeers(d, false) }),
	ofNetwork("the link between BROKER and NEXT is cut", ofLink, func(m *machine, d time.Duration) {
		m.cutLink(m.next(), d)
		m.next().cutLink(m, d)
	}),
	ofNetwork("BROKER cannot send to NEXT", ofLink, func(m *machine, d time.Duration) { m.cutLink(m.next(), d) }),
	ofNetwork("the links of BROKER lose large packets", 0, func(m *machine, d time.Duration) { m.c.net.narrow[m.host].extend(d) }),
	ofNetwork("the links of BROKER lose a fifth of their packets", erratic, func(m *machine, d time.Duration) { m.c.net.lossy[m.host].extend(d) }),
	ofNetwork("the cluster port of BROKER is blocked", 0, block(brokerPorts)),
	ofNetwork("the metadata log's port of BROKER is blocked", 0, block(metadataPorts)),
	ofNetwork("the topics' plugin ports of BROKER are blocked", ofLoglets, block(topicPorts)),

	ofDisk("the broker's syncs hang on BROKER", 0, func(m *machine, d time.Duration) { m.drive.stalled.extend(d) }),
	ofDisk("the plugins' syncs hang on BROKER", 0, func(m *machine, d time.Duration) { m.pluginSyncs.stalled.extend(d) }),
	ofDisk("all syncs hang on BROKER", 0, (*machine).stall),
	ofDisk("the disk of BROKER is very slow", slowsDown, (*machine).crawl),

	stuck("the metadata loader", 0, "metadata.(*Loader).apply"),
	stuck("the controller", onController, "controller.(*term).run"),
	stuck("the heartbeat", 0, "controller.(*Registration).Run"),
	stuck("the commit log", 0, "wal.(*Committer).runRound"),
	stuck("every append as a leader", onLeader, "log.(*Log).AppendAsLeader"),
	stuck("every fetcher", onFollower, "replica.(*fetcher).apply"),
	stuck("every member of a loglet", onMember, "loglet.(*member).run"),
	stuck("every coordinator", onCoordinator, "coordinator.(*Shard[...]).Run"),
}

// These strike all nodes alike, so that none can do better than another.
var (
	noFault      = ofNetwork("nothing is wrong", 0, func(*machine, time.Duration) {})
	noController = ofNetwork("the metadata log's ports are all blocked", 0, onAll(block(metadataPorts)))
	allCrawl     = ofDisk("every disk is very slow", slowsDown, onAll((*machine).crawl))
	allStall     = ofDisk("every disk hangs", 0, onAll((*machine).stall))
)

func ofNetwork(text string, t symptom, inject func(*machine, time.Duration)) illness {
	return illness{faultKind{text + " for TIME", anyMachine, inject}, networkOutage, t}
}

func ofDisk(text string, t symptom, inject func(*machine, time.Duration)) illness {
	return illness{faultKind{text + " for TIME", anyMachine, inject}, diskOutage, t}
}

func stuck(what string, t symptom, function string) illness {
	return ofDisk(what+" is stuck on BROKER", t|snags, func(m *machine, d time.Duration) {
		m.snag.Store(&shim.Snag{Function: function, Until: time.Now().Add(d)})
		m.process.Load().Catch(m.snag.Load())
	})
}

func block(ports portKind) func(*machine, time.Duration) {
	return func(m *machine, d time.Duration) { m.c.net.blocked[m.host][ports].extend(d) }
}

func onAll(inject func(*machine, time.Duration)) func(*machine, time.Duration) {
	return func(m *machine, d time.Duration) {
		for _, each := range m.c.all() {
			inject(each, d)
		}
	}
}

func (m *machine) cutLink(to *machine, d time.Duration) { m.c.net.cut[m.host][to.host].extend(d) }

func (m *machine) cutPeers(d time.Duration, outgoing bool) {
	for _, peer := range m.c.all() {
		switch {
		case peer == m:
		case outgoing:
			m.cutLink(peer, d)
		default:
			peer.cutLink(m, d)
		}
	}
}

func (m *machine) stall(d time.Duration) {
	m.drive.stalled.extend(d)
	m.pluginSyncs.stalled.extend(d)
}

func (m *machine) crawl(d time.Duration) {
	m.drive.crawling.extend(d)
	m.pluginSyncs.crawling.extend(d)
}

// addIllnessHabits decides how disks and backends behave under illnesses.
func (p *plan) addIllnessHabits(r *rand.Rand) {
	p.crawl = oneOf(r, 3*time.Second, 4*time.Second, 6*time.Second)
	for _, b := range p.backends {
		b.callsPeers = r.IntN(2) == 0
	}
}

// addPartialFaults turns half of the faults into illnesses. They overlap with the others, and often last long enough for
// a node to hand over its leaderships.
func (p *plan) addPartialFaults(r *rand.Rand) {
	p.partial = true
	p.addIllnessHabits(r)
	all := slices.Concat(illnesses, []illness{noController, allCrawl})
	kinds := []illness{oneOf(r, all...), oneOf(r, all...), oneOf(r, all...)}
	for i := range p.faults {
		if f := &p.faults[i]; r.IntN(2) == 0 && f.text != loseDisk.text {
			kind := oneOf(r, kinds...)
			f.faultKind, f.lasts = kind.faultKind, between(r, time.Second, kind.outage)
		}
	}
}
