package conformance

import (
	"testing"
	"testing/synctest"
	"time"
)

// A backlog may take longer than the kit's patience, as long as it keeps shrinking.
func TestWhileProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const patience = time.Second
		run := &trial{ctx: t.Context(), opts: Options{Patience: patience}}
		began := time.Now()
		slowly := func() uint64 { return uint64(time.Since(began) / (patience / 10)) } // three times the patience in total
		if !run.whileProgress(slowly, func() bool { return slowly() >= 30 }) {
			t.Errorf("whileProgress gave up despite progress, at %d after %s, with a patience of %s", slowly(), time.Since(began), patience)
		}
		if run.whileProgress(func() uint64 { return 7 }, func() bool { return false }) {
			t.Error("whileProgress = true without progress, want false")
		}
	})
}
