package main

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// stallProbeInterval is how often the disk's counters are read.
const stallProbeInterval = 20 * time.Millisecond

// watchDisk observes the disk under the scratch directory without using it. The returned function stops
// it and returns how long the slowest writes took, or 0 if the file system has no block device of its own.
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
				s.observe(string(line))
			}
		}
	}()
	return func() time.Duration { close(done); return <-result }
}

// stalls finds the slowest writes in a series of a block device's counters.
type stalls struct {
	writes, millis int64 // the last counters
	longest        time.Duration
}

// observe takes a line in the format of the kernel's Documentation/block/stat.rst. The counters only give
// the mean time of the writes that completed since the last line, so the result is a lower bound.
func (s *stalls) observe(line string) {
	var writes, millis, skip int64
	if _, err := fmt.Sscan(line, &skip, &skip, &skip, &skip, &writes, &skip, &skip, &millis); err != nil {
		return
	}
	if s.writes > 0 && writes > s.writes {
		s.longest = max(s.longest, time.Duration(millis-s.millis)*time.Millisecond/time.Duration(writes-s.writes))
	}
	s.writes, s.millis = writes, millis
}
