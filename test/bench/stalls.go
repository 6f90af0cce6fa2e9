package main

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// stallProbeInterval is the resolution of a measured stall.
const stallProbeInterval = 20 * time.Millisecond

// watchDisk observes the disk under the scratch directory without using it. The returned function stops
// it and returns the longest time in which the disk had requests but completed none. That time is 0 if the
// file system has no block device of its own.
func (r *runner) watchDisk() (stop func() time.Duration) {
	var info unix.Stat_t
	if unix.Stat(r.scratch, &info) != nil {
		return func() time.Duration { return 0 }
	}
	counters := fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(info.Dev), unix.Minor(info.Dev))
	done, result := make(chan struct{}), make(chan time.Duration)
	go func() {
		every := time.NewTicker(stallProbeInterval)
		defer every.Stop()
		var s stalls
		for {
			select {
			case <-done:
				result <- s.longest
				return
			case <-every.C:
			}
			if line, err := os.ReadFile(counters); err == nil {
				s.observe(string(line), time.Now())
			}
		}
	}()
	return func() time.Duration { close(done); return <-result }
}

// stalls finds the longest stall in a series of a block device's counters.
type stalls struct {
	completed int64
	since     time.Time // when the current stall was first seen; zero if the disk is idle
	longest   time.Duration
}

// observe takes a line in the format of the kernel's Documentation/block/stat.rst.
func (s *stalls) observe(line string, now time.Time) {
	var reads, writes, inFlight, discards, flushes, skip int64
	_, err := fmt.Sscan(line, &reads, &skip, &skip, &skip, &writes, &skip, &skip, &skip, &inFlight, &skip, &skip, &discards, &skip, &skip, &skip, &flushes)
	completed := reads + writes + discards + flushes
	switch {
	case err != nil || inFlight == 0:
		s.since = time.Time{}
	case s.since.IsZero() || completed != s.completed:
		s.since = now
	default:
		s.longest = max(s.longest, now.Sub(s.since))
	}
	s.completed = completed
}
