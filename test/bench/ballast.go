package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Virtual machines return free memory to their hypervisor, and touching it again costs about 1.4 CPU-
// seconds per GB: more than a broker needs to store that much. A machine in service has no free memory,
// because the page cache holds it all. So before each run, free memory is filled with pages of a sparse
// file, which the kernel reclaims cheaply.

// leftFree is a little more than the kernel's own reserve.
const leftFree = 512 << 20

// fillMemory fills free memory with page cache.
func (r *runner) fillMemory() error {
	if r.noBallast || reclaimsIdlePages() {
		return nil
	}
	free, err := memFree()
	if err != nil || free <= 2*leftFree {
		return err
	}
	r.ballasts++
	name := filepath.Join(r.scratch, fmt.Sprintf("ballast-%d", r.ballasts))
	if err := readHoles(name, free-leftFree); err != nil {
		return fmt.Errorf("fill the page cache: %w", err)
	}
	after, err := memFree()
	if err != nil {
		return err
	}
	if after > free-free/10 {
		r.noBallast = true // for example, because this process has a memory limit
		fmt.Fprintf(r.log, "the page cache cannot be filled: %d MB free before, %d MB after\n", free>>20, after>>20)
	}
	return nil
}

// reclaimsIdlePages reports whether the kernel's DAMON is running. It would free the ballast within seconds,
// and stall the disk during a turn.
func reclaimsIdlePages() bool {
	state, err := os.ReadFile("/sys/kernel/mm/damon/admin/kdamonds/0/state")
	return err == nil && strings.TrimSpace(string(state)) == "on"
}

// readHoles creates a sparse file and reads it into the page cache.
func readHoles(name string, size int64) (err error) {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Truncate(size); err != nil {
		return err
	}
	_, err = io.CopyBuffer(onlyWriter{io.Discard}, f, make([]byte, 1<<20))
	return err
}

// onlyWriter hides ReadFrom, so that io.CopyBuffer uses its buffer.
type onlyWriter struct{ io.Writer }

// memFree is the memory that nothing uses, in bytes (proc_meminfo(5)).
func memFree() (int64, error) {
	b, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, "MemFree:"); ok {
			kb, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
			return kb << 10, err
		}
	}
	return 0, errors.New("/proc/meminfo has no MemFree line")
}
