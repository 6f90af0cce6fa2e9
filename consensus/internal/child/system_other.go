//go:build !linux || portable

package child

import (
	"fmt"
	"syscall"
)

// becomeKeeper reports that orphans cannot be adopted. The keeper knows only the program and its process group.
func becomeKeeper() bool { return false }

func children() []int { return nil }

func branchOf(int) int { return 0 }

func killMarked(string) {}

func programAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// dieOf ends this process by a signal. Only an exec removes Go's handler. If that fails, it returns.
func dieOf(s syscall.Signal) {
	_ = syscall.Exec("/bin/sh", []string{"sh", "-c", fmt.Sprintf("ulimit -c 0; kill -%d $$", int(s))}, nil)
}
