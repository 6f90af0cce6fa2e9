package replica

import (
	"sync"
	"sync/atomic"
)

// parallelCheckBytes is the size of a response from which two goroutines check it. Its reader is catching up, and
// waits meanwhile.
const parallelCheckBytes = 2 << 20

// check verifies the records just before they are sent. Until now they were only located, because a long poll may
// read a partition many times.
func (f *longPoll) check() {
	total := 0
	for i := range f.results {
		total += f.results[i].Records.Size()
	}
	if total < parallelCheckBytes {
		for i := range f.results {
			f.checkPart(i)
		}
		return
	}
	var taken atomic.Int32
	work := func() {
		for n := int(taken.Add(1)); n <= len(f.results); n = int(taken.Add(1)) {
			f.checkPart(n - 1)
		}
	}
	var helper sync.WaitGroup
	helper.Go(work)
	work()
	helper.Wait()
}

// checkPart replaces a result that fails its check by the records before the damage, or by an error.
func (f *longPoll) checkPart(i int) {
	part, res := &f.parts[i], &f.results[i]
	if res.Records == nil {
		return
	}
	if steps := &part.p.host.leaderSteps; part.Replica != nil {
		defer steps.End(steps.Begin())
	}
	if part.p.log.Intact(res.Records) {
		return
	}
	r := part.ReadRequest
	r.MaxBytes, r.MinOne = res.Records.Size(), true
	res.Records.Release()
	res.ReadResult, res.Err = part.p.read(r, false)
}
