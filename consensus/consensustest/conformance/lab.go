package conformance

import (
	"math/rand/v2"

	"github.com/quorate/quorate/consensus"
)

// lab is what a case works with. None of its parts refers back to it.
type lab struct {
	*trial
	cluster   *cluster
	load      *workload
	members   *roster
	described consensus.Description
	random    *rand.Rand // for the case's goroutine only
}

func newLab(t *trial, cl *cluster, c Case, d consensus.Description) *lab {
	cl.described = d
	return &lab{
		trial:     t,
		cluster:   cl,
		load:      &workload{t: t, cluster: cl, sequences: newSequencer()},
		members:   &roster{t: t, cluster: cl},
		described: d,
		random:    rand.New(rand.NewPCG(t.opts.Seed, seedOf(c))),
	}
}

// runCase runs c, stops what it left running, and makes the final checks. cancel ends
// the trial's context.
func (l *lab) runCase(c Case, cancel func()) {
	func() {
		defer l.recovered()
		l.cluster.form(c)
		c.run(l)
		l.cluster.requireUsedLinks()
	}()
	l.note("the case ends")
	l.timeline.end()
	if l.cluster.links != nil {
		l.cluster.links.heal()
	}
	l.cluster.stopAll()
	l.cluster.clearStore()
	cancel()
	l.load.background.Wait()
	l.cluster.release()
	l.checks.finish()
}
