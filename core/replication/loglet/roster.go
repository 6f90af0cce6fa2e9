package loglet

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// roster is what a leader knows about the members, itself included. It is safe for concurrent use.
type roster struct {
	cfg *Config

	mu      sync.Mutex
	members []*peer // in the order of metadata.Loglet.Members
	own     *peer
	sums    checkpointSums
}

type peer struct {
	Progress   // Synced is raised only once claim has been found in roster.sums
	claim      checkpointSum
	gone       bool  // its disk has been replaced, or its broker unregistered
	registered int64 // its broker's epoch in the image
	reported   bool
	heard      time.Time
	caughtUp   time.Time // when the leader had applied as much as the member has now
	lagBytes   int64
	inSync     bool
	// target is the index that the member must reach to count as caught up: what the leader had applied at targetAt.
	// Under load a member is never level with the leader, so it is measured against the recent past.
	target   uint64
	targetAt time.Time
}

func newRoster(cfg *Config, l *metadata.Loglet) *roster {
	r := &roster{cfg: cfg}
	for _, m := range l.Members {
		r.members = append(r.members, &peer{Broker: m.BrokerID, Replica: m.ReplicaID})
		if m.BrokerID == cfg.BrokerID {
			r.own = r.members[len(r.members)-1]
		}
	}
	return r
}

// see notes what an image says about the members' brokers.
func (r *roster) see(img *metadata.Image, l *metadata.Loglet) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.members {
		p.gone = !img.HasDisk(l, p.Broker)
		if b, ok := img.Broker(p.Broker); ok {
			// A broker that restarts quickly was never silent for long, but its backend may not be running yet.
			p.inSync = p.inSync && p.registered == b.Epoch
			p.registered = b.Epoch
		}
	}
}

// epochs returns State.Epochs.
func (r *roster) epochs() map[int32]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	epochs := map[int32]int64{}
	for _, p := range r.members {
		if p.Epoch != 0 {
			epochs[p.Broker] = p.Epoch
		}
	}
	return epochs
}

// restarted reports whether the member's report is from before its broker's last start.
func (p *peer) restarted() bool { return p.Epoch != 0 && p.Epoch < p.registered }

// unable reports whether the member will never have all records of a slot.
func (p *peer) unable(slot uint32) bool {
	_, lacks := slices.BinarySearch(p.Lacks, slot)
	return p.gone || lacks || p.Broken != "" && len(p.Lacks) == 0
}

// begin starts a term. The members in sync are presumed to be so until their reports are due.
func (r *roster) begin(inSync []int32, applied uint64, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.members {
		p.heard, p.caughtUp, p.target, p.targetAt = now, now, applied, now
		p.reported, p.inSync, p.Fenced = false, slices.Contains(inSync, p.Broker), 0
	}
}

// hear records a report. It returns false if the sender is not a member.
func (r *roster) hear(report Progress, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := slices.IndexFunc(r.members, func(p *peer) bool { return p.Broker == report.Broker && p.Replica == report.Replica })
	if n < 0 {
		return false
	}
	p := r.members[n]
	p.claim, report.Synced = checkpointSum{report.Synced, report.Checksum}, 0
	if report.Epoch == p.Epoch { // after a restart, it has to show again what it holds
		report.Synced = p.Synced
	}
	p.Progress, p.reported, p.heard = report, true, now
	r.credit(p)
	p.lagBytes = max(0, r.own.Bytes-p.Bytes)
	switch {
	case p.Applied >= r.own.Applied:
		p.caughtUp = now
	case p.Applied >= p.target:
		p.caughtUp = p.targetAt
	default:
		return true
	}
	p.target, p.targetAt = r.own.Applied, now
	p.inSync = p.inSync || now.Sub(p.caughtUp) <= r.cfg.silentAfter()
	return true
}

// credit counts a member's last report, if the leader has had the same checkpoint. A member with other entries thus
// neither lets the backend trim its log nor holds a seal. The caller holds mu.
func (r *roster) credit(p *peer) {
	if r.sums.confirm(p.claim) {
		p.Synced = max(p.Synced, p.claim.index)
	}
}

// addCheckpoint records a checkpoint that this member has applied or restored.
func (r *roster) addCheckpoint(at position) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sums.add(checkpointSum{at.index, at.sum})
	for _, p := range r.members {
		r.credit(p)
	}
}

// advance notes how far the leader has applied.
func (r *roster) advance(p position) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.own.Applied, r.own.Bytes = p.index, p.bytes
}

// outlook returns the members' lags, and drops those from the members in sync that no longer are.
func (r *roster) outlook(now time.Time) Outlook {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := Outlook{Stable: math.MaxUint64}
	for _, p := range r.members {
		lag := Lag{Broker: p.Broker, Bytes: p.lagBytes, Time: p.heard.Sub(p.caughtUp), Silent: now.Sub(p.heard), Broken: p.Broken}
		switch {
		case !p.reported:
			lag.Bytes, lag.Time = -1, now.Sub(p.caughtUp)
		case lag.Silent > r.cfg.silentAfter():
			lag.Bytes, lag.Time = max(0, r.own.Bytes-p.Bytes), now.Sub(p.caughtUp)
		}
		p.inSync = p.inSync && !p.gone && p.Broken == "" && lag.Silent <= r.cfg.silentAfter() && lag.Time <= r.cfg.behindAfter()
		lag.InSync = p.inSync
		o.Stable, o.Members = min(o.Stable, p.Synced), append(o.Members, lag)
	}
	return o
}

// holders returns the members that have synced a slot up to an index; all reports that no member in sync is missing.
//
// enough reports that they are a majority. Members that are unable to hold the slot make up for missing holders once no
// other can be heard: they get their copies back only after the release. A member that is merely silent does not,
// because its backend's log may be the second copy of a record.
func (r *roster) holders(slot uint32, index uint64, now time.Time) (ids []int32, enough, all bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	unable, awaited := 0, false
	all = true
	for _, p := range r.members {
		synced := p.Synced >= index
		switch {
		case p.unable(slot):
			unable++
		case synced && !p.restarted():
			ids = append(ids, p.Broker)
		default:
			all = all && !p.inSync
			awaited = awaited || now.Sub(p.heard) <= r.cfg.silentAfter()
		}
	}
	majority := metadata.Majority(len(r.members))
	return ids, len(ids) >= majority || len(ids) > 0 && len(ids)+unable >= majority && !awaited, all
}

// slowest returns the broker that has synced the least.
func (r *roster) slowest() int32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	slowest := r.own
	for _, p := range r.members {
		if p.Synced < slowest.Synced {
			slowest = p
		}
	}
	return slowest.Broker
}

// syncedBy reports whether every member that is awaited has synced up to an index.
func (r *roster) syncedBy(index uint64, awaited func(broker int32) bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !slices.ContainsFunc(r.members, func(p *peer) bool { return p.Synced < index && !p.gone && awaited(p.Broker) })
}

// fencedAfter reports whether a member has seen the leader as down in an image after this index.
func (r *roster) fencedAfter(index uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.members, func(p *peer) bool { return p.Fenced > index })
}

// slowSync returns how long the disks that a commit needs have recently taken: the leader's own, and those of the
// fastest majority.
func (r *roster) slowSync(own time.Duration) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	syncs := make([]time.Duration, 0, len(r.members))
	for _, p := range r.members {
		syncs = append(syncs, p.SlowSync)
	}
	slices.Sort(syncs)
	return max(own, syncs[metadata.Majority(len(syncs))-1])
}

// slowSyncOf returns the longest recent sync that a member has reported.
func (r *roster) slowSyncOf(broker int32) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.members {
		if p.Broker == broker {
			return p.SlowSync
		}
	}
	return 0
}

// startOf returns the start that a member has reported for a slot, or 0.
func (r *roster) startOf(slot uint32, broker int32) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.members {
		if p.Broker == broker {
			return p.Starts[slot]
		}
	}
	return 0
}

// successor returns the replica of the other member that is well and has applied most, or consensus.NoLeader. It need not
// be in sync, which no member is while reports are blocked.
func (r *roster) successor(well func(broker int32) bool) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	var best *peer
	for _, p := range r.members {
		if p != r.own && !p.gone && p.Broken == "" && well(p.Broker) && (best == nil || p.Applied > best.Applied) {
			best = p
		}
	}
	if best == nil {
		return consensus.NoLeader
	}
	return best.Replica
}

// whyEnd returns why a loglet has to end, or "". unsaved is what the backend keeps for the slowest member. Silence counts
// for at most audible, the time for which reports could have arrived.
//
// Silence and lag end nothing unless a majority reports. The partitions could neither be sealed nor get an ISR that
// takes writes, whereas the backend may still commit.
func (r *roster) whyEnd(o Outlook, unsavedBytes int64, unsavedFor, audible time.Duration) string {
	var why string
	reporting := 0
	for _, lag := range o.Members {
		switch {
		case lag.Broken != "":
			return fmt.Sprintf("broker %d cannot apply the backend's log: %s", lag.Broker, lag.Broken)
		case lag.Silent <= r.cfg.silentAfter():
			reporting++
		case min(lag.Silent, audible) > r.cfg.MaxLagTime && why == "":
			why = fmt.Sprintf("broker %d has been silent for more than %s", lag.Broker, r.cfg.MaxLagTime)
		}
	}
	switch {
	case reporting < metadata.Majority(len(o.Members)):
		return ""
	case why != "":
		return why
	case unsavedBytes > r.cfg.MaxLagBytes:
		return fmt.Sprintf("broker %d is more than %d bytes behind", r.slowest(), r.cfg.MaxLagBytes)
	case unsavedFor > r.cfg.MaxLagTime:
		return fmt.Sprintf("broker %d is more than %s behind", r.slowest(), r.cfg.MaxLagTime)
	}
	return r.whyNoRoom()
}
