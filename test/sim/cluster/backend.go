package cluster

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
)

const (
	maxMembers = 7
	peerPort   = 7002 // of a node's first backend
	// slowestElection is the longest election timeout. A replica waits for up to twice its timeout.
	slowestElection = 400 * time.Millisecond
)

var capabilities = []consensus.Capability{consensus.CapLearners, consensus.CapLeaderTransfer}

// backend is a kind of plugin. Backends differ in speed and in everything that the contract leaves open.
type backend struct {
	name            string
	port            int           // on a node that began with another backend
	latency         time.Duration // the longest round trip, and the longest delivery to the broker
	election        time.Duration
	startup         time.Duration // the longest start or stop
	batch           int           // the most entries in one delivery
	remembersCommit bool          // otherwise a restarted replica learns the commit index from a leader
	snapshotEvery   uint64        // entries
	retain          uint64        // entries before the snapshot
	// callsPeers makes it like hashicorp-raft: a replica calls the others, and heartbeats have their own connection.
	// Otherwise it is like etcd-raft, with one stream in each direction.
	callsPeers bool
	defect     defect
	habits     habits
}

func newBackend(r *rand.Rand, name string, port int) *backend {
	return &backend{
		name: name, port: port,
		latency:         time.Duration(oneOf(r, 1, 5, 5, 30)) * time.Millisecond,
		election:        oneOf(r, 150*time.Millisecond, slowestElection),
		startup:         oneOf(r, 10*time.Millisecond, 200*time.Millisecond),
		batch:           oneOf(r, 1, 64, 64),
		remembersCommit: r.IntN(3) == 0,
		snapshotEvery:   oneOf[uint64](r, 3, 15, math.MaxUint32),
		retain:          oneOf[uint64](r, 0, 4),
	}
}

func (b *backend) String() string {
	return fmt.Sprintf("%s: latency %v, election %v, start %v, batches of %d, remembers commit %t, snapshot every %d, retains %d, calls peers %t, for loglets %+v",
		b.name, b.latency, b.election, b.startup, b.batch, b.remembersCommit, b.snapshotEvery, b.retain, b.callsPeers, b.habits)
}

// habits are how a backend treats the groups of loglets. The zero value is the most obliging.
type habits struct {
	termStep      uint64 // an election adds up to this much to the term
	late          int    // how many proposals a deposed leader keeps, and appends in its next term
	window        int    // the most proposals of a group in flight; 0 is no limit
	drops         int    // one proposal in so many is rejected, although its successors are appended
	dropsSingly   bool   // but never two in a row
	losesOutcomes int    // one commit in so many is reported as unknown, and fewer proposals are lost that way
	keepsLead     bool   // it cannot transfer leadership
}

func newHabits(r *rand.Rand) habits {
	return habits{
		termStep: oneOf[uint64](r, 1, 3, 1<<32), late: oneOf(r, 0, 4), window: oneOf(r, 0, 0, 2),
		drops: oneOf(r, 0, 5, 30), losesOutcomes: oneOf(r, 0, 10), keepsLead: r.IntN(4) == 0,
	}
}

// defectKind is a reason why a backend must never take over.
type defectKind string

const (
	isMissing      defectKind = "is missing on one node"
	doesNotStart   defectKind = "does not start on one node"
	hangsAtStart   defectKind = "hangs while it starts on one node"
	electsNoLeader defectKind = "elects no leader"
	dies           defectKind = "fails permanently"
	crashes        defectKind = "crashes"
	hangs          defectKind = "hangs"
	ignores        defectKind = "ignores the proposal"
	corrupts       defectKind = "corrupts the entry"
	loses          defectKind = "loses the entry"
	corruptsOne    defectKind = "corrupts the entry on one node"
	losesOne       defectKind = "loses the entry on one node"
)

// defect is what is wrong with a backend. It is zero for a good one.
type defect struct {
	kind defectKind
	step string // whose entries it affects, if any
	host int    // the one node, if any
}

// defects returns every defect.
func defects(host int) []defect {
	var all []defect
	for _, kind := range []defectKind{isMissing, doesNotStart, hangsAtStart, electsNoLeader} {
		all = append(all, defect{kind, "", host})
	}
	for _, kind := range []defectKind{dies, crashes, hangs, ignores, corrupts, loses, corruptsOne, losesOne} {
		all = append(all, defect{kind, backendswitch.StepPrepare, host}, defect{kind, backendswitch.StepCopy, host})
	}
	return all
}

func (d defect) String() string {
	if d.step == "" {
		return string(d.kind)
	}
	return fmt.Sprintf("%s at %s", d.kind, d.step)
}

func (d defect) on(m *machine, kind defectKind) bool { return d.kind == kind && d.host == m.host }

// afflict returns what a leader appends for a proposal. ok is false if it appends nothing.
func (d defect) afflict(p *plugin, step string, data []byte) (appended []byte, ok bool) {
	if d.step == "" || step != d.step {
		return data, true
	}
	switch d.kind {
	case dies:
		p.exit(errors.New("exit status 74"))
	case crashes:
		p.crash()
	case hangs:
		p.paused.extend(time.Hour)
	case ignores:
	case corrupts:
		return corrupted(data), true
	case loses:
		return nil, true
	default:
		return data, true
	}
	return nil, false
}

// misread returns what a replica delivers for an entry.
func (d defect) misread(p *plugin, step string, e consensus.Entry) consensus.Entry {
	switch {
	case step != d.step:
	case d.on(p.m, corruptsOne):
		e.Data = corrupted(e.Data)
	case d.on(p.m, losesOne):
		e.Data, e.Internal = nil, true
	}
	return e
}

// corrupted damages the payload of a proposal, but not its envelope.
func corrupted(data []byte) []byte {
	data = slices.Clone(data)
	data[len(data)-1] ^= 0x40
	return data
}
