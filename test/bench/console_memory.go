package main

import (
	"context"
	"os"
	"path/filepath"
)

// consoleMemory measures an idle node whose console nobody opens. The first baseline should be a build without the console.
func consoleMemory(ctx context.Context, r *runner) ([]row, error) {
	const name = "an idle node with an unopened console: "
	ours, err := r.emptyMemory(ctx, r.binary)
	if err != nil {
		return nil, err
	}
	rows := []row{{name: name + "memory", format: "%.1f MB", ours: ours}}
	if len(r.baselines) == 0 {
		return rows, nil
	}
	before, err := r.emptyMemory(ctx, r.baselines[0])
	if err != nil {
		return rows, err
	}
	return append(rows, row{name: name + "more than the baseline", format: "%.1f MB", ours: samples{ours.median() - before.median()}, target: target{atMost: 3}}), nil
}

func (r *runner) emptyMemory(ctx context.Context, executable string) (megabytes samples, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	s, err := r.startInstalled(ctx, executable)
	if err != nil {
		return nil, err
	}
	defer s.stop()
	return r.restartedMemory(ctx, s.cluster.Node(1))
}

// startInstalled starts one node from a copy of the executable; see install.
func (r *runner) startInstalled(ctx context.Context, executable string) (*server, error) {
	dir, err := os.MkdirTemp(r.scratch, "")
	if err != nil {
		return nil, err
	}
	opts := r.options(1)
	opts.Binary = filepath.Join(dir, "quorate")
	if err := install(ctx, executable, opts.Binary); err != nil {
		return nil, err
	}
	return r.start(ctx, opts)
}
