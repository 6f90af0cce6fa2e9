package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/load"
)

// cpuOf returns the CPU time that the servers and their plugins use while run does.
func (s *server) cpuOf(run func() error) (time.Duration, error) {
	pids := s.pids
	if s.cluster != nil {
		plugins, err := s.cluster.Plugins()
		if err != nil {
			return 0, err
		}
		pids = append(plugins, pids...)
	}
	before, err := cpuTime(pids)
	if err != nil {
		return 0, err
	}
	if err := run(); err != nil {
		return 0, err
	}
	after, err := cpuTime(pids)
	return after - before, err
}

// cpuTime reads the processes' CPU clocks, which are finer than the ticks in /proc.
func cpuTime(pids []int) (total time.Duration, err error) {
	for _, pid := range pids {
		const scheduled = 2 // what clock_getcpuclockid(3) adds to the process id
		var now unix.Timespec
		if err := unix.ClockGettime(^int32(pid)<<3|scheduled, &now); err != nil {
			return 0, fmt.Errorf("read the CPU time of process %d: %w", pid, err)
		}
		total += time.Duration(now.Nano())
	}
	return total, nil
}

// awaitIdle waits until the servers use less than a third of a core.
func (s *server) awaitIdle(ctx context.Context) error {
	const window = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return lab.Await(ctx, s.name+" to be idle", func(ctx context.Context) (bool, string) {
		cpu, err := s.cpuOf(func() error { return load.Pause(ctx, window) })
		return err == nil && cpu < window/3, fmt.Sprint("it used ", cpu, " of ", window, ": ", err)
	})
}
