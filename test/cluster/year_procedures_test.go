//go:build integration && linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/quorate/quorate/cmd/lab"
)

// upgrade follows upgrade.md. A node is killed while the versions are mixed.
func (y *year) upgrade(ctx context.Context) {
	leader, err := y.c.AwaitController(ctx)
	y.must(err)
	killAfter := y.random.IntN(yearNodes - 1)
	for i, n := range append(leader.Others(), leader) {
		y.quorate(ctx, "config validate %s", n.ConfigFile())
		y.stop(ctx, n)
		n.Binary = binary
		y.must(lab.StartNodes(ctx, n))
		y.awaitHealthy(ctx)
		if i == killAfter {
			y.inject(ctx, kill(oneOf(y.random, y.c.Nodes()...)))
			y.must(y.c.AwaitWell(ctx))
			y.awaitHealthy(ctx)
			y.awaitProgress(ctx)
		}
	}
	y.quorate(ctx, "cluster upgrade --dry-run")
	y.quorate(ctx, "cluster upgrade")
	y.moveTopics(ctx)
	y.backUp(ctx)
}

// switchBackend follows switching.md.
func (y *year) switchBackend(ctx context.Context, meanwhile ...fault) {
	to := backends[1-slices.Index(backends, y.c.Backend)]
	y.must(y.c.Wish(ctx, to))
	y.inject(ctx, meanwhile...)
	y.quorate(ctx, "consensus status --wait-for %s --timeout 4m", to)
}

func movingTopics() []string {
	return slices.Concat([]string{tieredTopic, queueTopic}, compactedTopics, chainTopics)
}

// moveTopics moves a topic to each mechanism, as replication.md describes, and returns them.
func (y *year) moveTopics(ctx context.Context, meanwhile ...fault) (moved []string) {
	topics := movingTopics()
	order := y.random.Perm(len(topics))
	for i, mechanism := range allMechanisms() {
		moved = append(moved, topics[order[i]])
		y.quorate(ctx, "topic alter %s --config quorate.replication=%s", moved[i], mechanism)
	}
	y.inject(ctx, meanwhile...)
	return moved
}

// moveAndReturn leaves no further loglets, so whatever the nodes keep of them is a leak.
func (y *year) moveAndReturn(ctx context.Context) {
	moved := y.moveTopics(ctx)
	y.awaitClean(ctx)
	y.awaitProgress(ctx)
	y.must(y.c.Move(ctx, lab.ISR, moved...))
}

// grow adds a node and gives it partitions, as membership.md describes.
func (y *year) grow(ctx context.Context) {
	y.lastID++
	y.place(y.lastID)
	n, err := y.c.Add(y.lastID, y.c.Nodes()...)
	y.must(err)
	y.must(lab.StartNodes(ctx, n))
	y.awaitVoters(ctx)
	y.despite(ctx, y.briefFault(), "cluster rebalance --throttle 1MB --timeout 4m")
}

// drain empties a node and removes it permanently, as balancing.md and membership.md describe.
func (y *year) drain(ctx context.Context) {
	n := y.victim(ctx)
	y.despite(ctx, y.briefFault(), fmt.Sprintf("broker drain %d --throttle 1MB --timeout 4m", n.ID))
	y.awaitClean(ctx)
	y.quorate(ctx, "cluster scrub")
	replica, votes := y.awaitVoters(ctx)[n.ID]
	y.stop(ctx, n)
	y.must(errors.Join(y.c.Forget(n.ID), y.lan.Remove(n.ID), os.RemoveAll(n.DataDir())))
	y.keys.brokers.Store(new(y.c.Bootstrap()))
	if votes {
		y.quorate(ctx, "consensus remove %d", replica)
	}
	y.quorate(ctx, "broker unregister %d", n.ID)
	y.awaitVoters(ctx)
}

// awaitVoters waits until five nodes vote, or all if there are fewer, and returns their replica ids.
func (y *year) awaitVoters(ctx context.Context) (replicas map[int]uint64) {
	y.await(ctx, "the voters", func() error {
		controller, err := y.c.AwaitController(ctx)
		if err != nil {
			return err
		}
		status, err := controller.Consensus(ctx)
		replicas = map[int]uint64{}
		for _, m := range status.Config.Members {
			if m.Role == "voter" && y.c.Node(int(m.Broker)) != nil {
				replicas[int(m.Broker)] = m.Replica
			}
		}
		if len(replicas) != len(status.Config.Members) || len(replicas) != min(yearNodes, len(y.c.Nodes())) {
			return errors.Join(err, errors.New(members(status)))
		}
		return nil
	})
	return replicas
}

// rebalance undoes a drain, so that there is always something to move.
func (y *year) rebalance(ctx context.Context) {
	n := y.victim(ctx)
	y.quorate(ctx, "broker drain %d", n.ID)
	y.quorate(ctx, "broker drain %d --undo", n.ID)
	y.quorate(ctx, "cluster rebalance --dry-run")
	y.quorate(ctx, "cluster rebalance --throttle 50MB")
}

// readdress gives nodes new IP addresses and ports, as consensus.md describes.
func (y *year) readdress(ctx context.Context, nodes ...*lab.Node) {
	y.stop(ctx, nodes...)
	for _, n := range nodes {
		y.place(n.ID)
	}
	y.must(y.c.Readdress(nodes...))
	y.must(lab.StartNodes(ctx, nodes...))
}
