package lab

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/quorate/quorate/consensus/consensustest/syncgate"
)

// Freeze stops the broker and all its plugins with SIGSTOP, as if their machine hung. The returned function resumes
// them.
func (n *Node) Freeze() (thaw func() error, err error) {
	pids, err := n.PluginPIDs()
	if err != nil {
		return nil, err
	}
	pids = append(pids, n.PID()) // last, so that it never wakes up beside frozen plugins
	signal := func(s syscall.Signal) (err error) {
		for _, pid := range pids {
			if failed := syscall.Kill(pid, s); failed != nil {
				err = errors.Join(err, fmt.Errorf("signal process %d of node %d: %w", pid, n.ID, failed))
			}
		}
		return err
	}
	if err := signal(syscall.SIGSTOP); err != nil {
		return nil, errors.Join(err, signal(syscall.SIGCONT))
	}
	return func() error { return signal(syscall.SIGCONT) }, nil
}

// StartBehind starts the node with the syncs of its broker and plugins behind a new gate. The node runs even if the
// system does not allow that; Gate.Ready then says why. Close the gate only after the node has ended.
func (n *Node) StartBehind(gate *syncgate.Gate) error { return n.start(gate) }
