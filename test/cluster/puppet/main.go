// Command puppet is a consensus plugin for tests. It is a built-in backend under another name, and obeys the order in a
// control file:
//
//	puppet NAME etcd-raft|hashicorp-raft|fixed FILE
//
// The kind fixed is etcd-raft, reduced to what the contract requires; see fixedBackend.
//
// The file may be missing, and is read again whenever it matters. STEP is a step of a switch, as backendswitch.StepOf names it.
//
//	crash        the process exits before its handshake
//	hang         Start never returns, and the process answers nothing more
//	forget       Start empties the backend's directory first
//	no-start     Start fails
//	no-leader    the log waits for a leader, like that of a joining node
//	exit STEP    the process exits instead of proposing the step
//	stop STEP    the process stops itself with SIGSTOP instead of proposing the step
//	hold STEP    the step and all later proposals wait until the order changes
//	swap N A B   broker N is given entries with the bytes B in place of A, both in hex
//	drop N A     broker N is given an internal entry in place of each that contains A
//
// When a proposal meets an order, the puppet writes its broker's id and its own process id to FILE.met. For swap and
// drop, the second number is the index of the first such entry.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/plugins/etcdraft"
	"github.com/quorate/quorate/plugins/hashicorpraft"
)

func main() {
	builtIn := map[string]func() consensus.Backend{"etcd-raft": etcdraft.New, "hashicorp-raft": hashicorpraft.New, "fixed": etcdraft.New}
	if len(os.Args) != 4 || builtIn[os.Args[2]] == nil {
		fmt.Fprintln(os.Stderr, "usage: puppet NAME etcd-raft|hashicorp-raft|fixed FILE")
		os.Exit(consensus.ExitConfig)
	}
	inner, ok := builtIn[os.Args[2]]().(fullBackend)
	if !ok {
		panic("the built-in backend lacks an optional interface")
	}
	b := &backend{fullBackend: inner, name: os.Args[1], control: os.Args[3]}
	if b.order() == "crash" {
		panic("the puppet was told to crash")
	}
	var served consensus.Backend = b
	if os.Args[2] == "fixed" {
		served = fixedBackend{served}
	}
	sdk.Serve(served)
}

// fullBackend and fullGroup include the optional interfaces, so that the wrappers have them too.
type (
	fullBackend interface {
		consensus.Backend
		consensus.TLSReloader
		consensus.Metricser
	}
	fullGroup interface {
		consensus.Group
		consensus.MembershipChanger
		consensus.LeadershipTransferer
	}
)

type backend struct {
	fullBackend
	name, control string
	broker        int32
}

// order returns the content of the control file.
func (b *backend) order() string {
	content, _ := os.ReadFile(b.control) // a missing file is no order
	return strings.TrimSpace(string(content))
}

// Describe renames the backend.
func (b *backend) Describe() consensus.Description {
	d := b.fullBackend.Describe()
	d.Backend = b.name
	return d
}

// Start obeys hang, forget and no-start.
func (b *backend) Start(ctx context.Context, cfg consensus.StartConfig) error {
	switch b.order() {
	case "hang":
		return syscall.Kill(os.Getpid(), syscall.SIGSTOP)
	case "forget":
		if err := emptyDir(cfg.DataDir); err != nil {
			return err
		}
	case "no-start":
		return errors.New("the puppet was told not to start")
	}
	b.broker = cfg.BrokerID
	return b.fullBackend.Start(ctx, cfg)
}

func emptyDir(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}

// OpenGroup obeys no-leader.
func (b *backend) OpenGroup(ctx context.Context, spec consensus.GroupSpec) (consensus.Group, error) {
	if b.order() == "no-leader" {
		spec.Mode = consensus.OpenJoin
	}
	opened, err := b.fullBackend.OpenGroup(ctx, spec)
	if err != nil {
		return nil, err
	}
	inner, ok := opened.(fullGroup)
	if !ok {
		panic("the built-in group lacks an optional interface")
	}
	// The SDK keeps proposals within the limit, so Propose never blocks.
	g := &group{fullGroup: inner, b: b, queue: make(chan proposal, b.Describe().Limits.MaxInflightProposals)}
	go g.run()
	if failer, ok := opened.(consensus.Failer); ok {
		return struct {
			*group
			consensus.Failer
		}{g, failer}, nil
	}
	return g, nil
}

type proposal struct {
	term uint64
	data []byte
	done func(consensus.Result)
}

type group struct {
	fullGroup
	b     *backend
	queue chan proposal
}

// Propose queues the proposal for run.
func (g *group) Propose(term uint64, data []byte, done func(consensus.Result)) {
	g.queue <- proposal{term, data, done}
}

// run passes proposals on in order, until the process ends.
func (g *group) run() {
	for p := range g.queue {
		if step := backendswitch.StepOf(p.data); step != "" {
			g.b.obey(step)
		}
		g.fullGroup.Propose(p.term, p.data, p.done)
	}
}

// met reports that an order has been met.
func (b *backend) met(number uint64) {
	if err := os.WriteFile(b.control+".met", fmt.Appendln(nil, b.broker, number), 0o600); err != nil {
		slog.Error("cannot report the order", "error", err)
	}
}

// obey carries out the order for a step, if there is one.
func (b *backend) obey(step string) {
	order := b.order()
	action, at, _ := strings.Cut(order, " ")
	if at != step {
		return
	}
	b.met(uint64(os.Getpid()))
	switch action {
	case "exit":
		os.Exit(consensus.ExitBug)
	case "stop":
		if err := syscall.Kill(os.Getpid(), syscall.SIGSTOP); err != nil {
			panic(err)
		}
	}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for b.order() == order {
		<-tick.C
	}
}
