package conformance

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
)

// Carried holds the largest sizes that a backend handled in cases it passed. These are observed values; the declared
// limits are in consensus.Limits.
type Carried struct {
	Members       int `json:"members,omitempty"` // peak size of one group
	Groups        int `json:"groups,omitempty"`
	ProposalBytes int `json:"proposal_bytes,omitempty"`
	SnapshotBytes int `json:"snapshot_bytes,omitempty"`
}

func (c Carried) merge(other Carried) Carried {
	return Carried{
		Members: max(c.Members, other.Members), Groups: max(c.Groups, other.Groups),
		ProposalBytes: max(c.ProposalBytes, other.ProposalBytes), SnapshotBytes: max(c.SnapshotBytes, other.SnapshotBytes),
	}
}

// carried returns the sizes that the backend handled in case c.
func (cl *cluster) carried(c Case) Carried {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	return Carried{Members: max(c.Nodes, c.Members), Groups: 1 + len(cl.extra), ProposalBytes: cl.t.checks.largestCommitted(), SnapshotBytes: cl.largestSnapshot}
}

// Carried returns the maximum sizes over all cases that passed.
func (r *Report) Carried() (all Carried) {
	for _, one := range r.Results {
		all = all.merge(one.Carried)
	}
	return all
}

// Load is one row of a backend's capacity table.
type Load struct {
	What  string // members, groups, proposal or snapshot
	Limit string // the declared limit; "-" if there is none
	Seen  string // the observed maximum; "-" if there is none
}

// Loads returns a backend's declared and observed capacities.
func Loads(l consensus.Limits, seen Carried) []Load {
	return []Load{
		{"members", count(int(l.MaxMembers)), count(seen.Members)},
		{"groups", count(int(l.MaxGroups)), count(seen.Groups)},
		{"proposal", size(int(l.MaxProposalBytes)), size(seen.ProposalBytes)},
		{"snapshot", "-", size(seen.SnapshotBytes)},
	}
}

// witnesses describes whether a backend has members that vote but store no entries. No case tests them.
func witnesses(capabilities []consensus.Capability) string {
	if slices.Contains(capabilities, consensus.CapWitness) {
		return "offered"
	}
	return "none"
}

func count(n int) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

// size formats a byte count in rounded, human-readable form.
func size(bytes int) string {
	switch {
	case bytes == 0:
		return "-"
	case bytes < 1<<10:
		return fmt.Sprintf("%d bytes", bytes)
	case bytes < 1<<20:
		return fmt.Sprintf("%.0f KiB", float64(bytes)/(1<<10))
	default:
		return fmt.Sprintf("%.0f MiB", float64(bytes)/(1<<20))
	}
}
