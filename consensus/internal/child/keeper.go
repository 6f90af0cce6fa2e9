package child

import (
	"encoding/gob"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// KeeperName is a keeper's whole command line. It names neither the broker nor the plugin, so that a kill by either
// name spares the keeper.
const KeeperName = "plugin-keeper"

const (
	// repliesFD is the keeper's descriptor for replies. Those for the program follow it.
	repliesFD = 3
	// orphanGrace is how long a plugin may take to exit by itself after its host has died. Rule L4 allows 1 s.
	orphanGrace = 1500 * time.Millisecond
	// helperGrace lets a helper such as tee pass on the plugin's last output.
	helperGrace = 150 * time.Millisecond
	// sweepInterval is the longest time between two rounds of kills.
	sweepInterval = 20 * time.Millisecond
)

// Any program can be a host, so the keeper cannot rely on a call from main.
func init() {
	if len(os.Args) == 1 && os.Args[0] == KeeperName {
		keep()
	}
}

// keep is the keeper's main function, and never returns.
func keep() {
	syscall.CloseOnExec(repliesFD)
	ExcludeOthers()
	replies := gob.NewEncoder(os.NewFile(repliesFD, "replies"))
	// These are meant for the host or the plugin. They are caught, because children inherit ignored signals.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT)
	k := keeper{adopts: becomeKeeper(), deaths: make(chan os.Signal, 1)}
	signal.Notify(k.deaths, syscall.SIGCHLD)
	k.serve(readOrders(), replies)
	k.sweep()
	_ = replies.Encode(reply{Swept: true, Abandoned: k.abandoned}) // the host may have died
	if k.status.Signaled() {
		dieOf(k.status.Signal())
	}
	syscall.Exit(k.status.ExitStatus())
}

func readOrders() <-chan order {
	orders := make(chan order)
	go func() {
		defer close(orders)
		for in := gob.NewDecoder(os.Stdin); ; {
			var o order
			if in.Decode(&o) != nil {
				return
			}
			orders <- o
		}
	}()
	return orders
}

// keeper is the parent of a program and its orphans. One goroutine both reaps and signals them, so the id of a child
// cannot have passed to another process.
type keeper struct {
	adopts bool
	deaths chan os.Signal

	group   int  // the program's process group
	main    int  // the child whose end is the plugin's end
	reaped  bool // main has ended
	serving bool
	server  int // the process at the plugin's socket; 0: unknown
	over    bool
	status  syscall.WaitStatus
	// abandoned is set if a launcher has exited with 0 while its plugin was serving.
	abandoned bool
}

// serve carries out orders until it is time to kill what is left.
func (k *keeper) serve(orders <-chan order, replies *gob.Encoder) {
	var orphaned, lingered <-chan time.Time
	for {
		select {
		case o, ok := <-orders:
			switch {
			case !ok:
				orders, orphaned = nil, time.After(orphanGrace)
			case o.Verb == verbKill:
				return
			default:
				errno, _ := errors.AsType[syscall.Errno](k.obey(o))
				_ = replies.Encode(reply{PID: k.main, Errno: errno}) // if the host has died, its orders end too
			}
		case <-k.deaths:
		case <-orphaned:
			return
		case <-lingered:
			return
		}
		if left := k.reap(); !left && k.reaped && (k.adopts || k.aloneInGroup()) {
			return
		}
		if k.over && lingered == nil {
			lingered = time.After(helperGrace)
		}
	}
}

// aloneInGroup reports whether the program's process group has no other member. An empty group cannot be joined again.
func (k *keeper) aloneInGroup() bool {
	return syscall.Getpgrp() != k.group || syscall.Setpgid(0, 0) == nil && syscall.Setpgid(0, k.group) != nil
}

func (k *keeper) obey(o order) error {
	k.reap()
	switch o.Verb {
	case verbStart:
		return k.start(o.Program, o.Number)
	case verbServing:
		k.serving, k.server = true, o.Number
		if branch := branchOf(k.server); k.reaped && !k.over && branch != 0 {
			k.main, k.reaped = branch, false
		}
	case verbSignal, verbSignalServer:
		if o.Verb == verbSignalServer && signalIf(k.server, syscall.Signal(o.Number), func() bool { return branchOf(k.server) != 0 }) {
			return nil
		}
		if k.reaped {
			return syscall.ESRCH
		}
		return syscall.Kill(k.main, syscall.Signal(o.Number))
	}
	return nil
}

func (k *keeper) start(p Program, descriptors int) error {
	null, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	defer null.Close()
	files := []uintptr{null.Fd()}
	for fd := repliesFD + 1; fd <= repliesFD+descriptors; fd++ {
		syscall.CloseOnExec(fd)
		files = append(files, uintptr(fd))
	}
	k.main, err = syscall.ForkExec(p.Path, p.Args, &syscall.ProcAttr{Env: p.Env, Files: files, Sys: programAttributes()})
	for _, fd := range files[1:] {
		_ = syscall.Close(int(fd)) // the program has its own copy
	}
	if k.group = k.main; err == nil && !k.adopts {
		_ = syscall.Setpgid(0, k.group) // a member keeps the group's id from being reused; sweep checks the result
	}
	return err
}

// reap collects the children that have ended, and reports whether any are left.
func (k *keeper) reap() (left bool) {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case pid <= 0:
			return pid == 0
		case k.over:
		case k.reaped: // the launcher has left, so this may be the plugin
			k.status = status
		case pid == k.main:
			k.status, k.reaped, k.over = status, true, k.serving || status != 0
			k.abandoned = status == 0 && k.server != pid && branchOf(k.server) != 0
		}
	}
}

// sweep kills all children. Their children then become the keeper's, and die in the next round.
func (k *keeper) sweep() {
	k.over = k.reaped // the status of a killed helper is not the plugin's
	member := syscall.Getpgrp() == k.group && syscall.Setpgid(0, 0) == nil
	running := k.main != 0 && !k.reaped
	if member || running && k.main == k.group {
		_ = syscall.Kill(-k.group, syscall.SIGKILL) // the group may be empty
	}
	if running {
		_ = syscall.Kill(k.main, syscall.SIGKILL) // it may have left the group
		k.status, k.serving = syscall.WaitStatus(syscall.SIGKILL), true
	}
	for deadline := time.Now().Add(killWait / 2); k.reap() && time.Now().Before(deadline); {
		for _, pid := range children() {
			_ = syscall.Kill(pid, syscall.SIGKILL) // a process of another user is out of reach
		}
		select {
		case <-k.deaths:
		case <-time.After(sweepInterval):
		}
	}
}

// signalIf signals a process that is not a child, and reports whether it did. It takes a handle first, so that the
// signal goes to the process that ours has examined.
func signalIf(pid int, s syscall.Signal, ours func() bool) bool {
	p, err := os.FindProcess(pid)
	if err != nil {
		return false
	}
	defer func() { _ = p.Release() }() // only closes the handle
	return ours() && p.Signal(s) == nil
}
