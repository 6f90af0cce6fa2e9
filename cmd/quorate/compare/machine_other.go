//go:build !linux || portable

package compare

import "golang.org/x/sys/unix"

// measuresUsage reports whether usageOf works on this system.
const measuresUsage = false

func usageOf([]int, ...int) (usage, error) { return usage{}, nil }

func readProcessors() (processors, error) { return processors{}, nil }

func (m *Machine) inspect(string) {
	var name unix.Utsname
	if unix.Uname(&name) == nil {
		m.Kernel = unix.ByteSliceToString(name.Release[:])
	}
}
