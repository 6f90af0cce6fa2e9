package main

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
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
	before, err := lab.CPUTime(pids...)
	if err != nil {
		return 0, err
	}
	if err := run(); err != nil {
		return 0, err
	}
	after, err := lab.CPUTime(pids...)
	return after - before, err
}

// awaitIdle waits until the servers use less than a third of a core.
func (s *server) awaitIdle(ctx context.Context) error {
	const window = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return lab.Await(ctx, s.name+" to be idle", func(ctx context.Context) (bool, string) {
		cpu, err := s.cpuOf(func() error { return sleep.OrError(ctx, window) })
		return err == nil && cpu < window/3, fmt.Sprint("it used ", cpu, " of ", window, ": ", err)
	})
}
