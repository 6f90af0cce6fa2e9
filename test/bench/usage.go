package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// usage is what the whole machine has done, clients and kernel included.
type usage struct {
	busy, ioWait, idle float64 // in ticks of the CPUs that this process may use
	written            float64 // bytes sent to disks
	dirty              float64 // bytes that the page cache has yet to send
}

// usageOf returns the machine's usage during run.
func usageOf(run func() error) (usage, error) {
	a, err := readUsage()
	if err != nil {
		return usage{}, err
	}
	if err := run(); err != nil {
		return usage{}, err
	}
	b, err := readUsage()
	return usage{b.busy - a.busy, b.ioWait - a.ioWait, b.idle - a.idle, b.written - a.written, b.dirty - a.dirty}, err
}

func readUsage() (u usage, err error) {
	var kibibytes, pages float64
	var cpus unix.CPUSet
	err = errors.Join(scanLine("/proc/vmstat", "pgpgout", &kibibytes), scanLine("/proc/vmstat", "nr_dirty", &pages), unix.SchedGetaffinity(0, &cpus))
	u.written, u.dirty = 1024*kibibytes, pages*float64(os.Getpagesize())
	for cpu, left := 0, cpus.Count(); left > 0 && err == nil; cpu++ {
		if cpus.IsSet(cpu) {
			err = u.addCPU(cpu)
			left--
		}
	}
	return u, err
}

func (u *usage) addCPU(cpu int) error {
	var user, nice, system, idle, ioWait, irq, softIRQ, stolen float64
	err := scanLine("/proc/stat", fmt.Sprint("cpu", cpu), &user, &nice, &system, &idle, &ioWait, &irq, &softIRQ, &stolen)
	u.busy += user + nice + system + irq + softIRQ + stolen
	u.ioWait += ioWait
	u.idle += idle
	return err
}

// scanLine reads the values of the line that begins with name.
func scanLine(path, name string, values ...any) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	_, rest, _ := strings.Cut("\n"+string(b), "\n"+name+" ")
	if _, err := fmt.Sscan(rest, values...); err != nil {
		return fmt.Errorf("read %s in %s: %w", name, path, err)
	}
	return nil
}

// bottleneck names what limited the turns, given the disk's own throughput in MB/s.
func bottleneck(turns []outcome, diskSpeed float64) string {
	const exhausted = 85 // percent
	var busy, ioWait, written samples
	for _, o := range turns {
		u := o.usage
		ticks := u.busy + u.ioWait + u.idle
		busy, ioWait = append(busy, 100*u.busy/ticks), append(ioWait, 100*u.ioWait/ticks)
		written = append(written, 100*u.written/1e6/o.Took.Seconds()/diskSpeed)
	}
	cpu, disk, limit := busy.median(), written.median(), "neither"
	switch {
	case cpu >= exhausted && disk >= exhausted:
		limit = "both"
	case cpu >= exhausted:
		limit = "CPU"
	case disk >= exhausted || ioWait.median() >= (100-cpu)/2: // syncs can occupy a disk below its throughput
		limit = "disk"
	}
	return fmt.Sprintf("%s (CPU %.0f %%, disk %.0f %%)", limit, cpu, disk)
}

// diskSpeed returns the MB/s at which one file can be appended to and synced, past the page cache if possible.
func (r *runner) diskSpeed() (speed float64, err error) {
	path := filepath.Join(r.scratch, "disk-speed")
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|syscall.O_DIRECT, 0o644)
	if errors.Is(err, syscall.EINVAL) {
		f, err = os.Create(path)
	}
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(path)) }()
	block, err := syscall.Mmap(-1, 0, 32<<20, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE) // aligned
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, syscall.Munmap(block)) }()
	rand.Read(block)
	var speeds samples
	for range 12 {
		began := time.Now()
		_, err := f.Write(block)
		if err = errors.Join(err, f.Sync()); err != nil {
			return 0, err
		}
		speeds = append(speeds, float64(len(block))/1e6/time.Since(began).Seconds())
	}
	return speeds.median(), nil
}
