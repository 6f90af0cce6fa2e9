package election

import (
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// Poll is what the controller knows about a partition without a leader.
type Poll struct {
	Partition *metadata.Partition
	Live      []int32        // the replicas whose brokers may lead
	Copies    map[int32]Copy // of those live replicas that have reported
	// LeftOut lists the replicas that have not returned since a restore or a recovery, in which an operator gave up their records.
	LeftOut []int32
	// Settled reports that every working replica has had time to report. It ends the wait for a better leader, and
	// never proves a doubtful one.
	Settled bool
}

// Result is the outcome of an election.
type Result struct {
	Leader int32
	ISR    []int32
	// ELR lists the other replicas that remain candidates while the ISR is below its minimum.
	ELR []int32
	// Unproven reports that the leader may lack committed records. Followers then set aside what they truncate.
	Unproven bool
}

// Decide elects a replica that has every committed record if at most one disk is bad. It reports false if the
// election has to wait. A copy that nothing confirms leads only once no better one can turn up, however long
// that takes.
func (p Poll) Decide() (Result, bool) {
	candidates := p.Partition.Candidates()
	plausible := p.plausible(candidates)
	intact := p.where(plausible, func(c Copy) bool { return c.LossRisk == None })
	if inSync := among(intact, p.Partition.ISR); len(inSync) > 0 && p.Heard() {
		return p.elect(p.best(inSync)), true
	}
	// Only the ISR has what was written with acks=1 since it fell below its minimum, so it gets a moment to start.
	if !p.Heard() || !p.Settled && len(among(p.Live, p.Partition.ISR)) == 0 {
		return Result{}, false
	}
	if len(plausible) == 0 {
		if p.reported(p.Partition.Replicas) {
			return p.Salvage()
		}
		return Result{}, false
	}
	synced := p.where(plausible, func(c Copy) bool { return c.LossRisk <= Crashed })
	confirmed := len(intact) > 0 || len(synced) > 1
	if !confirmed && !p.exhaustive() {
		return Result{}, false
	}
	return p.elect(p.longestWith(p.best(plausible))), true
}

// exhaustive reports whether no further copy is expected. A replica that is no candidate counts too: it may have records
// that the candidates have lost.
func (p Poll) exhaustive() bool {
	if p.reported(p.Partition.Replicas) {
		return true
	}
	expected := slices.DeleteFunc(slices.Clone(p.Partition.Replicas), func(id int32) bool { return slices.Contains(p.LeftOut, id) })
	return p.Settled && p.reported(expected) && p.reported(p.Partition.Candidates())
}

// Substitute returns a result in which one of ids leads instead, if one of them has every committed record too. Unlike an
// election without r's leader, it can use that leader's copy as proof.
func (p Poll) Substitute(r Result, ids []int32) (Result, bool) {
	plausible := p.plausible(among(p.Partition.Candidates(), ids))
	synced := p.where(plausible, func(c Copy) bool { return c.LossRisk <= Crashed })
	proven := p.where(plausible, func(c Copy) bool { return c.LossRisk == None || Compare(c, p.Copies[r.Leader]) == 0 })
	if len(proven) == 0 && len(synced) > 1 {
		proven = synced
	}
	if r.Unproven || len(proven) == 0 {
		return r, false
	}
	return p.elect(p.best(proven)), true
}

// Awaits reports whether a candidate among ids has yet to report.
func (p Poll) Awaits(ids []int32) bool {
	return !p.reported(among(p.Partition.Candidates(), ids))
}

// Salvage holds an unclean election: the most complete live copy leads, whatever it lacks.
func (p Poll) Salvage() (Result, bool) {
	if len(p.Copies) == 0 || !p.Heard() {
		return Result{}, false
	}
	committed := p.committed()
	leader := p.best(p.where(p.Partition.Replicas, func(c Copy) bool { return c.End >= committed }))
	return Result{Leader: leader, ISR: []int32{leader}, Unproven: true}, true
}

// Heard reports whether every live replica has reported, or has had time to.
func (p Poll) Heard() bool { return p.Settled || p.reported(p.Live) }

// plausible returns those of ids that have reported, and are not known to lack committed records.
func (p Poll) plausible(ids []int32) []int32 {
	committed := p.committed()
	return p.where(ids, func(c Copy) bool { return c.LossRisk < Truncated && c.End >= committed })
}

// committed returns the highest offset that any replica knows to be committed. What a replica knew before an unclean
// election no longer counts.
func (p Poll) committed() (offset int64) {
	for _, c := range p.Copies {
		if c.LastEpoch >= p.Partition.UncleanEpoch {
			offset = max(offset, min(c.HighWatermark, c.End))
		}
	}
	return offset
}

// longestWith returns the replica with the longest log that contains all of id's, even if it is no candidate.
func (p Poll) longestWith(id int32) int32 {
	own := p.Copies[id]
	longer := p.where(p.Partition.Replicas, func(c Copy) bool {
		// A log that retention or tiering has emptied has no epoch, but all that it had was committed.
		continues := own.End == 0 || own.LastEpoch < 0 && c.HighWatermark >= own.End && c.LastEpoch >= p.Partition.UncleanEpoch
		return c.End > own.End && c.LastEpoch >= 0 && (c.LastEpoch == own.LastEpoch || continues)
	})
	if own.LossRisk == None || len(longer) == 0 {
		return id
	}
	return p.best(longer)
}

// elect keeps those members in the ISR that are intact or have the leader's whole log. A member may later take over
// without an election, so the others must first catch up.
func (p Poll) elect(leader int32) Result {
	r := Result{Leader: leader}
	candidates := p.Partition.Candidates()
	plausible := p.plausible(candidates)
	for _, id := range p.Partition.Replicas {
		c, reported := p.Copies[id]
		good := slices.Contains(plausible, id)
		proven := good && (c.LossRisk == None || Compare(c, p.Copies[leader]) == 0)
		switch {
		case id == leader, proven && slices.Contains(p.Partition.ISR, id):
			r.ISR = append(r.ISR, id)
		case good, !reported && slices.Contains(candidates, id):
			r.ELR = append(r.ELR, id)
		}
	}
	return r
}

// best returns the first of the most complete replicas.
func (p Poll) best(ids []int32) int32 {
	return slices.MaxFunc(ids, func(a, b int32) int { return Compare(p.Copies[a], p.Copies[b]) })
}

func (p Poll) reported(ids []int32) bool {
	return len(p.where(ids, func(Copy) bool { return true })) == len(ids)
}

// where returns those of ids that have reported a matching copy, in order of preference.
func (p Poll) where(ids []int32, match func(Copy) bool) []int32 {
	return slices.DeleteFunc(among(p.Partition.Replicas, ids), func(id int32) bool {
		c, reported := p.Copies[id]
		return !reported || !match(c)
	})
}

func among(ids, set []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return !slices.Contains(set, id) })
}
