package lab

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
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
	if err = signal(syscall.SIGSTOP); err == nil {
		err = awaitStopped(pids...)
	}
	if err != nil {
		return nil, errors.Join(err, signal(syscall.SIGCONT))
	}
	return func() error { return signal(syscall.SIGCONT) }, nil
}

// StartBehind starts the node with the syncs of its broker and plugins behind a new gate. The node runs even if the
// system does not allow that; Gate.Ready then says why. Close the gate only after the node has ended.
func (n *Node) StartBehind(gate *fsyncpause.Gate) error { return n.start(gate) }

// gatedDisk is the gate of a node's current process, in a cluster with Options.Gated. Only the process that started
// the node has it, so a node that runs elsewhere has nothing that could be told to hang.
type gatedDisk struct {
	gate *fsyncpause.Gate
	err  error // why there is no gate
}

// renew returns a gate for the next process, or nil if this system has none.
func (d *gatedDisk) renew() *fsyncpause.Gate {
	d.close()
	d.gate, d.err = fsyncpause.New()
	return d.gate
}

func (d *gatedDisk) close() {
	if d.gate != nil {
		d.gate.Close()
	}
}

// CanHangDisk returns why HangDisk would fail on the running node, or nil.
func (n *Node) CanHangDisk() error {
	err := n.disk.err
	switch {
	case n.disk.gate != nil:
		err = n.disk.gate.Ready()
	case err == nil:
		return errors.New("the node was started without Options.Gated")
	}
	if err != nil {
		return fmt.Errorf("this system does not allow holding syncs back: %w", err)
	}
	if how := fsyncpause.Bypass(n.PID()); how != "" {
		return fmt.Errorf("the node's syncs cannot be held back, because it uses %s", how)
	}
	return nil
}

// HangDisk holds back every sync of the broker and its plugins, until MendDisk or the next Start.
func (n *Node) HangDisk() error {
	if err := n.CanHangDisk(); err != nil {
		return err
	}
	n.disk.gate.Shut()
	return nil
}

// MendDisk lets the node's syncs finish.
func (n *Node) MendDisk() {
	if n.disk.gate != nil {
		n.disk.gate.Open()
	}
}

// SlowDisk adds d to every sync of the broker and its plugins, until the next call or the next Start.
func (n *Node) SlowDisk(d time.Duration) error {
	if err := n.CanHangDisk(); err != nil {
		return err
	}
	n.disk.gate.Delay(d)
	return nil
}
