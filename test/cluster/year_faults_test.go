//go:build integration && linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/network"
)

func (y *year) between(from, to time.Duration) time.Duration {
	return (&schedule{random: y.random}).between(from, to)
}

// inject lets faults strike at a random moment, and repairs them a few seconds later.
func (y *year) inject(ctx context.Context, faults ...fault) {
	if len(faults) == 0 {
		return
	}
	sleep.For(ctx, y.between(0, 1500*time.Millisecond))
	s := step{faults: faults, hold: y.between(100*time.Millisecond, 4*time.Second)}
	y.note("%v", s)
	y.must(s.run(ctx))
}

// endure repairs a fault only after every workload has made progress in spite of it.
func (y *year) endure(ctx context.Context, f fault) {
	hold := y.between(time.Second, 8*time.Second)
	y.note("%s for at least %v", f.name, hold)
	repair, err := f.do(ctx)
	y.must(err)
	sleep.For(ctx, hold)
	y.awaitProgress(ctx)
	y.must(repair(ctx))
}

// briefFault draws a fault that disturbs a procedure.
func (y *year) briefFault() fault {
	n := oneOf(y.random, y.c.Nodes()...)
	return oneOf(y.random, kill(n), stop(n), pauseNode(n), killAllPlugins(n), y.linkFault(n, network.CutOff))
}

func (y *year) killCoordinator(ctx context.Context) {
	y.inject(ctx, oneOf(y.random,
		killCoordinator(y.c, transactionCoordinator, "feeder"), killCoordinator(y.c, groupCoordinator, queueGroup),
		killCoordinator(y.c, groupCoordinator, "chain-0"), killCoordinator(y.c, groupCoordinator, "chain-1")))
}

func killAllPlugins(n *lab.Node) fault {
	return fault{name: fmt.Sprint("kill all plugins of node ", n.ID), do: func(context.Context) (func(context.Context) error, error) {
		pids, err := n.PluginPIDs()
		return nil, errors.Join(err, signalAll(pids, syscall.SIGKILL))
	}}
}

// breakLinks returns a step that leaves a node half broken in one of the given ways.
func breakLinks(kinds ...network.Kind) func(*year, context.Context) {
	return func(y *year, ctx context.Context) {
		y.endure(ctx, y.linkFault(y.victim(ctx), oneOf(y.random, kinds...)))
	}
}

func (y *year) linkFault(n *lab.Node, kind network.Kind) fault {
	roles := network.Roles{Victim: n.ID, Peer: oneOf(y.random, n.Others()...).ID}
	name := fmt.Sprintf("%s at node %d", kind, n.ID)
	if kind == network.Link {
		name += fmt.Sprint(" to node ", roles.Peer)
	}
	return fault{name: name, do: func(context.Context) (func(context.Context) error, error) {
		return func(context.Context) error { return y.lan.Mend() }, y.lan.Break(kind, roles)
	}}
}

func (y *year) hideStore() fault {
	return fault{name: "unmount the object store", do: func(context.Context) (func(context.Context) error, error) {
		return func(context.Context) error { return os.Rename(y.store+".away", y.store) }, os.Rename(y.store, y.store+".away")
	}}
}

func (y *year) killSource() fault {
	return fault{name: "kill the mirror's source", do: kill(y.source.Node(1)).do}
}
