//go:build !portable

package compare

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
)

// measuresUsage reports whether usageOf works on this system.
const measuresUsage = true

// fileSystems lists the statfs(2) magic numbers of common file systems.
var fileSystems = map[int64]string{
	0xEF53: "ext4", 0x58465342: "xfs", 0x9123683E: "btrfs", 0x01021994: "tmpfs", 0x794c7630: "overlay", 0x2FC12FC1: "zfs", 0x6969: "nfs",
}

// inspect fills in what the system reports about itself and about the file system of dir.
func (m *Machine) inspect(dir string) {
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
}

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

// usageOf adds up the usage of plugins with all their descendants, and of brokers alone.
func usageOf(plugins []int, brokers ...int) (sum usage, err error) {
	for _, pid := range slices.Concat(plugins, brokers) {
		if err := sum.addProcess(pid); err != nil {
			return sum, err
		}
	}
	for parents := slices.Clone(plugins); len(parents) > 0; parents = parents[1:] {
		for _, pid := range faultproxy.Children(parents[0]) {
			if sum.addProcess(pid) == nil { // a plugin's helper may end at any time
				parents = append(parents, pid)
			}
		}
	}
	return sum, nil
}

func (u *usage) addProcess(pid int) error {
	cpu, err := lab.CPUTime(pid)
	if err != nil {
		return err
	}
	memory, err := labelled(fmt.Sprintf("/proc/%d/smaps_rollup", pid), "Pss:")
	if err != nil {
		return err
	}
	written, err := labelled(fmt.Sprintf("/proc/%d/io", pid), "write_bytes:")
	if err != nil {
		return err
	}
	u.cpu += cpu
	u.memory += memory << 10
	u.written += written
	return nil
}

// labelled returns the number after a label at the beginning of a line.
func labelled(path, label string) (int64, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(content)) {
		if rest, ok := strings.CutPrefix(line, label); ok {
			return strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
		}
	}
	return 0, fmt.Errorf("%s has no %s", path, label)
}
