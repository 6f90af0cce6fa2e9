package compare

import (
	"fmt"
	"strings"
)

// warnings returns the caveats that apply to the figures.
func warnings(r *Result) (out []string) {
	if r.Machine.Busy > maxBusy {
		out = append(out, fmt.Sprintf("the machine was busy: other programs used %.0f %% of its CPUs between turns", 100*r.Machine.Busy))
	}
	if r.Machine.Steal > maxSteal {
		out = append(out, fmt.Sprintf("the hypervisor took %.0f %% of the CPU time", 100*r.Machine.Steal))
	}
	if r.Machine.Disk == inMemory {
		out = append(out, "the data was in memory (tmpfs), where a sync costs nothing; set TMPDIR to a directory on a disk")
	}
	d := r.durability()
	for _, label := range d.unknown {
		out = append(out, fmt.Sprintf("durability may differ: %s does not report log_syncs_total; `quorate plugin verify` checks its syncs", label))
	}
	if d.differs() {
		out = append(out, fmt.Sprintf("durability differs: %s syncs its disk for every commit, %s does not", strings.Join(d.syncing, ", "), strings.Join(d.lax, ", ")))
	}
	return out
}

// durability sorts the labels of the contenders by whether they sync every commit.
type durability struct{ syncing, lax, unknown []string }

func (d durability) differs() bool { return len(d.syncing) > 0 && len(d.lax) > 0 }

func (r *Result) durability() (d durability) {
	const minSyncs = 50 // minimum syncs per 100 sequential commits for a durable backend
	for c, contender := range r.Contenders {
		syncs := r.values("syncs", c)
		switch {
		case contender.onStore(): // see storeNotes
		case len(syncs) > 0 && median(syncs) < minSyncs:
			d.lax = append(d.lax, contender.Label)
		case len(syncs) > 0:
			d.syncing = append(d.syncing, contender.Label)
		case len(r.values(curve[0].key(), c)) > 0:
			d.unknown = append(d.unknown, contender.Label)
		}
	}
	return d
}
