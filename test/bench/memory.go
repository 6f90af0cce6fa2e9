package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/benchload"
	"github.com/quorate/quorate/core/sleep"
)

const idlePartitions = 10_000

// idleMemory measures a restarted node with its plugin, empty and with a record in each of many partitions.
func idleMemory(ctx context.Context, r *runner) ([]row, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	s, err := r.startInstalled(ctx, r.binary)
	if err != nil {
		return nil, err
	}
	defer s.stop()
	empty, err := r.restartedMemory(ctx, s.cluster.Node(1))
	if err != nil {
		return nil, err
	}
	if err := fillPartitions(ctx, s); err != nil {
		return nil, err
	}
	each, err := r.restartedMemory(ctx, s.cluster.Node(1))
	if err != nil {
		return nil, err
	}
	for i, full := range each {
		each[i] = (full - empty.median()) * 1000 / idlePartitions
	}
	return []row{
		{name: "an idle node with its plugin: memory", format: "%.0f MB", ours: empty, target: target{atMost: 64}},
		{name: "an idle partition: memory", format: "%.1f KB", ours: each, target: target{atMost: 6}},
	}, nil
}

func fillPartitions(ctx context.Context, s *server) error {
	t, err := s.newTopic(ctx, idlePartitions)
	if err != nil {
		return err
	}
	producer, err := t.newProducer()
	if err != nil {
		return err
	}
	defer producer.Close()
	_, err = benchload.Flood(ctx, producer, func(n int) bool { return n < idlePartitions })
	return err
}

// restartedMemory returns the megabytes that a node and its plugin use two seconds after each of several restarts.
func (r *runner) restartedMemory(ctx context.Context, n *lab.Node) (megabytes samples, err error) {
	for range r.rounds {
		if err := errors.Join(n.Stop(ctx), n.Start(), n.AwaitReady(ctx), sleep.OrError(ctx, 2*time.Second)); err != nil {
			return nil, err
		}
		plugin, err := n.PluginPID()
		if err != nil {
			return nil, err
		}
		total, err := memoryOf(n.PID(), plugin)
		if err != nil {
			return nil, err
		}
		megabytes = append(megabytes, total)
		fmt.Fprintf(r.log, "memory: %.1f MB\n", total)
	}
	return megabytes, nil
}

// install copies an executable as a package would. The page cache holds a freshly linked file in larger pages, so
// Linux would map up to 3 MB more of it.
func install(ctx context.Context, executable, as string) error {
	if out, err := exec.CommandContext(ctx, "install", executable, as).CombinedOutput(); err != nil {
		return fmt.Errorf("copy an executable (build them with: make build server): %w: %s", err, out)
	}
	return nil
}

// memoryOf returns the processes' proportional set size in MB, which counts their shared executable once.
func memoryOf(pids ...int) (megabytes float64, err error) {
	for _, pid := range pids {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
		if err != nil {
			return 0, err
		}
		_, rest, _ := strings.Cut(string(b), "\nPss:")
		value, _, _ := strings.Cut(rest, "kB")
		kib, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
		if err != nil {
			return 0, fmt.Errorf("read the memory of process %d: %w", pid, err)
		}
		megabytes += kib * 1024 / 1e6
	}
	return megabytes, nil
}
