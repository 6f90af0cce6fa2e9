package grayfailure

import (
	"fmt"
	"slices"
	"time"
)

// advantage is how many times faster a broker's steps must be for it to do better than another.
const advantage = 4

// A Member is a broker that is not fenced, as the assessing broker knows it.
type Member struct {
	ID                    int32
	Address               string
	Controller, Sidelined bool
	// UpFor is how long it has been seen unfenced, and CalmFor how long not sidelined.
	UpFor, CalmFor time.Duration
	// Report is nil if there is no recent one. Age is the time since it arrived.
	Report *Report
	Age    time.Duration
}

// Kind is the kind of a broker's illness.
type Kind string

// The kinds of illness.
const (
	KindStalled     Kind = "stalled"     // a job makes no progress, or very little
	KindUnreachable Kind = "unreachable" // its links to most peers are down
	KindLossy       Kind = "lossy"       // its links to most peers are bad, but not all of those are down
	KindLink        Kind = "link"        // one link stays down, and this end was chosen to be sidelined
)

// A Finding names an ill broker.
type Finding struct {
	Broker    int32
	Kind      Kind
	Job       string  // with KindStalled
	Witnesses []int32 // otherwise: the peers at the other end of the bad links
	Cause     string  // a sentence for operators
	// Down reports that the broker does no work at all, as opposed to slow work: most links are down, or a job hangs.
	Down bool
	// HandingOver reports that its successors may lack acknowledged records, and can still copy them.
	HandingOver bool
}

// A Verdict is the outcome of Assess. It must not be changed.
type Verdict struct {
	Findings []Finding
	// Well holds the members that are shown to work. A member may be neither ill nor well.
	Well map[int32]bool
	// Recovered holds the sidelined members that are well, and have no late exchanges either. They may rejoin ISRs.
	Recovered map[int32]bool
	// CalmFor is that of each Member.
	CalmFor map[int32]time.Duration
	// Cut holds the peers, fenced or not, whose link to or from the assessing broker is down. Gone holds those that
	// refuse connections and send nothing; they are not in Cut.
	Cut, Gone map[int32]bool
	// SlowDisk holds the peers that report slow syncs, and are not in Cut.
	SlowDisk map[int32]bool
	// Stall is the cause if the assessing broker is stalled while the peers in Idle are not. Unlike Findings, it counts
	// fenced brokers: after a full stop, none gets unfenced while the controller is stalled.
	Stall string
	Idle  map[int32]bool
}

// Ill returns the finding about a broker.
func (v *Verdict) Ill(id int32) (Finding, bool) {
	at := slices.IndexFunc(v.Findings, func(f Finding) bool { return f.Broker == id })
	if at < 0 {
		return Finding{}, false
	}
	return v.Findings[at], true
}

// Assess names the members that should be sidelined. A member is ill only by comparison with others that do better, so a
// fault that affects most members blames none.
func Assess(cfg Config, members []Member) *Verdict {
	v := &Verdict{Well: map[int32]bool{}, Recovered: map[int32]bool{}, CalmFor: map[int32]time.Duration{}}
	network := connect(cfg, members)
	ill, slow := map[int32]Finding{}, map[int32]bool{}
	for _, m := range members {
		job, behind := outpaced(cfg, m, members)
		slow[m.ID] = behind
		if behind && job.Stalled {
			ill[m.ID] = Finding{
				Broker: m.ID, Kind: KindStalled, Job: job.Name, Cause: stallCause(m.ID, job),
				Down: cannotLead(cfg, m.Report.Jobs), HandingOver: m.Report.HandingOver,
			}
		} else if f, found := network.blame(m); found {
			ill[m.ID] = f
		}
	}
	network.chooseEnds(cfg, members, ill)
	for _, m := range members {
		v.CalmFor[m.ID] = m.CalmFor
		switch f, found := ill[m.ID]; {
		case found && m.UpFor >= cfg.settle() && witnessed(cfg, f, members):
			v.Findings = append(v.Findings, f)
		case !found && !slow[m.ID] && network.connected(m.ID) && (!m.Sidelined || !network.suspects(m.ID, lossy)):
			v.Well[m.ID] = true
			if m.Sidelined && !network.suspects(m.ID, working) {
				v.Recovered[m.ID] = true
			}
		}
	}
	if 2*len(v.Findings) > len(members) {
		v.Findings = nil
	}
	v.findFull(cfg, members)
	return v
}

// cannotLead reports whether a broker hangs as a leader. If only its fetchers hang, leading is all that it can do.
func cannotLead(cfg Config, all []Job) bool {
	return slices.ContainsFunc(all, func(j Job) bool { return j.Name != JobFetcher && j.Stalled && j.Longest >= cfg.hung() })
}

// witnessed reports whether a finding holds without the peers that have just started. The links to those may still show their absence.
func witnessed(cfg Config, f Finding, members []Member) bool {
	settled := 0
	for _, m := range members {
		if m.UpFor >= cfg.settle() && slices.Contains(f.Witnesses, m.ID) {
			settled++
		}
	}
	return settled >= min(len(f.Witnesses), 2)
}

func stallCause(broker int32, job Job) string {
	return fmt.Sprintf("the %s of node %d has been stalled for %s", job.Name, broker, job.Behind.Round(time.Second))
}

// ownStall returns the fields Stall and Idle of a Verdict.
func ownStall(cfg Config, own Report, heard []Report) (cause string, idle map[int32]bool) {
	if len(own.Jobs) == 0 {
		return "", nil
	}
	var peers []Member
	idle = map[int32]bool{}
	for _, r := range heard {
		peers = append(peers, Member{ID: r.Broker, Report: &r})
		idle[r.Broker] = !slices.ContainsFunc(r.Jobs, func(j Job) bool { return j.Longest >= cfg.slow() })
	}
	job, outdone := outpaced(cfg, Member{ID: own.Broker, Report: &own}, peers)
	if !outdone || !job.Stalled {
		return "", nil
	}
	return stallCause(own.Broker, job), idle
}

// outpaced returns the job of m that is furthest behind, if at least half of the other reporting members do better.
// The job does not count as stalled if most members share the trouble, because every quorum then includes one of them.
func outpaced(cfg Config, m Member, members []Member) (Job, bool) {
	if m.Report == nil || len(m.Report.Jobs) == 0 || m.Report.Jobs[0].Behind == 0 {
		return Job{}, false
	}
	job := m.Report.Jobs[0]
	var longest time.Duration
	for _, j := range m.Report.Jobs {
		if j.Behind > 0 {
			longest = max(longest, j.Longest)
		}
	}
	limit := min(longest/advantage, cfg.StallTimeout/2)
	others, better, alike := 0, 0, 0
	for _, other := range members {
		if other.ID == m.ID || other.Report == nil {
			continue
		}
		others++
		if !slices.ContainsFunc(other.Report.Jobs, func(j Job) bool { return j.Longest > limit }) {
			better++
		} else if sharesTrouble(other.Report, m.Report, limit) {
			alike++
		}
	}
	job.Stalled = job.Stalled && 2*(alike+1) <= others+1
	return job, better > 0 && 2*better >= others
}

// sharesTrouble reports whether peer has steps above limit in a job in which ill is behind too. The metadata does not
// count, because a stalled controller holds that of its peers back.
func sharesTrouble(peer, ill *Report, limit time.Duration) bool {
	return slices.ContainsFunc(peer.Jobs, func(j Job) bool {
		return j.Behind > 0 && j.Longest > limit && j.Name != JobMetadata &&
			slices.ContainsFunc(ill.Jobs, func(same Job) bool { return same.Name == j.Name && same.Behind > 0 })
	})
}
