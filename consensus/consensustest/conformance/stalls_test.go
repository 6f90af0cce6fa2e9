package conformance

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
)

// stallCluster returns a cluster that checks only elections, and the rules it finds violated.
func stallCluster(t *testing.T) (cl *cluster, broken *[]string) {
	broken = new([]string)
	run := &trial{ctx: t.Context(), checks: newChecks(func(f Finding) { *broken = append(*broken, f.Rule) })}
	return &cluster{t: run, timing: consensus.Timing{ElectionTimeout: time.Second}, nodes: make([]*node, 3)}, broken
}

// Elections count against a backend if they persist and the machine cannot be the cause.
func TestPersists(t *testing.T) {
	type window struct {
		elections uint64 // in ten election timeouts
		stalled   bool
	}
	quiet, bad, excused, wild := window{}, window{elections: 10}, window{10, true}, window{100, true}
	for _, tt := range []struct {
		name    string
		windows []window // the last one repeats
		want    []string
		notRun  bool
	}{
		{"quiet", []window{quiet}, nil, false},
		{"quiet after bad luck", []window{bad, bad, quiet}, nil, false},
		{"disturbed", []window{bad}, []string{"M3"}, false},
		{"disturbed between stalls", []window{bad, excused, bad, excused, bad}, []string{"M3"}, false},
		{"stalls", []window{bad, bad, excused}, nil, true},
		{"more elections than stalls explain", []window{wild}, []string{"M3"}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl, broken := stallCluster(t)
				left, term := tt.windows, uint64(0)
				func() {
					defer cl.t.recovered()
					cl.persists("M3", func() (what string, stalled bool) {
						w := left[0]
						left = left[min(1, len(left)-1):]
						cl.t.pause(10 * cl.timing.ElectionTimeout)
						for range w.elections {
							term += 1 << 16 // a ballot, with room for a replica id
							cl.t.checks.term(life{replica: 1}, term)
						}
						if w.elections > 0 {
							what = "elections"
						}
						return what, w.stalled
					})
				}()
				if !slices.Equal(*broken, tt.want) || (cl.t.skipped != "") != tt.notRun {
					t.Errorf("found %v, not run because of %q; want %v, %t", *broken, cl.t.skipped, tt.want, tt.notRun)
				}
			})
		})
	}
}

// Stalls of this process are detected and do not count.
func TestWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, _ := stallCluster(t)
		looks := 0
		if cl.watch(10*time.Second, func() { looks++ }) || looks < 1000 {
			t.Errorf("got a stall or too few polls (%d), want no stall and at least 1000 polls", looks)
		}
		began := time.Now()
		looks = 0
		stalled := cl.watch(10*time.Second, func() {
			looks++
			if looks == 10 {
				time.Sleep(9 * time.Second)
			}
		})
		if took := time.Since(began); !stalled || took < 18*time.Second || took > 19*time.Second {
			t.Errorf("stalled %t after %s, want true after nearly 19 s: the 9 s stall counts as 250 ms", stalled, took)
		}
	})
}
