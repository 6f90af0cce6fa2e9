package compare

import (
	"runtime"
	"time"
)

// Machine describes the machine on which a run was measured.
type Machine struct {
	CPU    string `json:"cpu"`
	Cores  int    `json:"cores"`
	Memory int64  `json:"memory_bytes"`
	OS     string `json:"os,omitempty"` // as in GOOS; empty means linux
	Kernel string `json:"kernel"`
	Disk   string `json:"disk"` // the file system that holds the data
	Go     string `json:"go"`
	// Busy is the share of the CPUs that other programs used between turns (90th percentile), and Steal the
	// share that the hypervisor took during the run.
	Busy  float64 `json:"busy"`
	Steal float64 `json:"steal"`
}

const (
	maxBusy  = 0.15
	maxSteal = 0.05
	inMemory = "tmpfs"
)

// wasDisturbed reports whether other work took enough of the CPUs to void the speeds.
func (m Machine) wasDisturbed() bool { return m.Busy > maxBusy || m.Steal > maxSteal }

func describeMachine(dir string) Machine {
	m := Machine{OS: runtime.GOOS, CPU: runtime.GOARCH, Cores: runtime.NumCPU(), Go: runtime.Version(), Kernel: "unknown", Disk: "unknown"}
	m.inspect(dir)
	return m
}

// usage is the cumulative resource usage of a set of processes.
type usage struct {
	cpu     time.Duration
	memory  int64 // bytes that are resident now; shared pages count proportionally
	written int64 // bytes that went to disk
}

// processors holds the CPU time counters since boot, in ticks.
type processors struct{ idle, stolen, all int64 }

// since returns the busy and stolen shares of CPU time between before and p.
func (p processors) since(before processors) (busy, stolen float64) {
	all := float64(p.all - before.all)
	if all == 0 {
		return 0, 0
	}
	return 1 - float64(p.idle-before.idle)/all, float64(p.stolen-before.stolen) / all
}
