package grayfailure

import "slices"

// slowDisks returns the field SlowDisk of a Verdict.
func slowDisks(heard []Report, cut map[int32]bool) map[int32]bool {
	syncs := func(j Job) bool { return j.Name == JobConsensus || j.Name == JobCommitLog || j.Name == JobProbe }
	slow := map[int32]bool{}
	for _, r := range heard {
		slow[r.Broker] = !cut[r.Broker] && slices.ContainsFunc(r.Jobs, syncs)
	}
	return slow
}
