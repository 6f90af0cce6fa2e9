package compare

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

// Machine describes the machine on which a run was measured.
type Machine struct {
	CPU    string `json:"cpu"`
	Cores  int    `json:"cores"`
	Memory int64  `json:"memory_bytes"`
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
)

// fileSystems lists the statfs(2) magic numbers of common file systems.
var fileSystems = map[int64]string{
	0xEF53: "ext4", 0x58465342: "xfs", 0x9123683E: "btrfs", 0x01021994: "tmpfs", 0x794c7630: "overlay", 0x2FC12FC1: "zfs", 0x6969: "nfs",
}

func describeMachine(dir string) Machine {
	m := Machine{CPU: runtime.GOARCH, Cores: runtime.NumCPU(), Go: runtime.Version(), Kernel: "unknown", Disk: "unknown"}
	if info, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(info)) {
			if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
				m.CPU = strings.TrimSpace(value)
				break
			}
		}
	}
	if release, err := os.ReadFile("/proc/sys/kernel/osrelease"); err == nil {
		m.Kernel = strings.TrimSpace(string(release))
	}
	if kilobytes, err := labelled("/proc/meminfo", "MemTotal:"); err == nil {
		m.Memory = kilobytes << 10
	}
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err == nil {
		if m.Disk = fileSystems[fs.Type]; m.Disk == "" {
			m.Disk = fmt.Sprintf("file system %#x", fs.Type)
		}
	}
	return m
}

// processors holds the CPU time counters since boot, in ticks.
type processors struct{ idle, stolen, all int64 }

func readProcessors() (p processors, err error) {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return p, err
	}
	line, _, _ := strings.Cut(string(stat), "\n")
	fields := strings.Fields(line)
	if len(fields) < 9 {
		return p, fmt.Errorf("/proc/stat begins with %q", line)
	}
	for i, f := range fields[1:9] { // user nice system idle iowait irq softirq steal
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return p, fmt.Errorf("/proc/stat: %w", err)
		}
		p.all += n
		switch i {
		case 3, 4:
			p.idle += n
		case 7:
			p.stolen += n
		}
	}
	return p, nil
}

// since returns the busy and stolen shares of CPU time between before and p.
func (p processors) since(before processors) (busy, stolen float64) {
	all := float64(p.all - before.all)
	if all == 0 {
		return 0, 0
	}
	return 1 - float64(p.idle-before.idle)/all, float64(p.stolen-before.stolen) / all
}
