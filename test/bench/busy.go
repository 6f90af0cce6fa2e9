package main

import (
	"context"
	"fmt"
	"os"
	"time"
)

// tooBusy is the share of the CPUs that other programs may use before a row is marked as disturbed.
const tooBusy = 0.2

// quietSamples bounds the wait for the CPUs to become quiet.
const quietSamples = 15

// awaitQuiet samples the CPUs until they are not too busy, and returns the last sample. The kernel
// cleans up after a row for a few seconds, which must not count as another program.
func awaitQuiet(ctx context.Context, sample func(context.Context) (float64, error)) (share float64, err error) {
	for range quietSamples {
		if share, err = sample(ctx); err != nil || share <= tooBusy {
			break
		}
	}
	return share, err
}

// busy returns the share of the CPUs that other programs are using, from 0 to 1.
func busy(ctx context.Context) (float64, error) {
	before, err := readCPUTimes()
	if err != nil {
		return 0, err
	}
	timer := time.NewTimer(time.Second)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	after, err := readCPUTimes()
	if err != nil || after.all == before.all {
		return 0, err
	}
	return 1 - float64(after.idle-before.idle)/float64(after.all-before.all), nil
}

// cpuTimes are the clock ticks of all CPUs since the machine started.
type cpuTimes struct{ idle, steal, all int64 }

// stealSince returns the share of steal time, from 0 to 1.
func (t cpuTimes) stealSince(before cpuTimes) float64 {
	return float64(t.steal-before.steal) / float64(max(1, t.all-before.all))
}

// readCPUTimes parses the first line of /proc/stat (proc_stat(5)).
func readCPUTimes() (cpuTimes, error) {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return cpuTimes{}, err
	}
	var user, nice, system, idle, iowait, irq, softirq, steal int64 // guest time is included in user
	if _, err := fmt.Sscanf(string(b), "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &iowait, &irq, &softirq, &steal); err != nil {
		return cpuTimes{}, fmt.Errorf("parse /proc/stat: %w", err)
	}
	return cpuTimes{idle + iowait, steal, user + nice + system + idle + iowait + irq + softirq + steal}, nil
}
