//go:build integration

package cluster

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/test/must"
)

// The tests in this file follow the advice of test/advice.txt for logs that are stopped, short or left over.

//test:long
func TestAdviceForStoppedLogs(t *testing.T) {
	for name, tt := range map[string]struct {
		liar, backend string
		follow        func(*testing.T, *deceived)
	}{
		"loglet":   {"hashicorp-raft", "etcd-raft", stopAndResumeLoglets},
		"metadata": {"etcd-raft", "liar", stopAndRestoreMetadata},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDeceived(t, tt.liar, tt.backend)
			c, ctx := tally{d.c, t, map[string]int{}}, within(t, 5*time.Minute)
			c.fillEveryKindOfTopic(ctx)
			tt.follow(t, d)
			c.wantUsable(ctx)
		})
	}
}

//test:long
func TestAdviceForALostMajorityOfFixedMembers(t *testing.T) {
	t.Parallel()
	cluster, _ := startFixed(t)
	c, ctx := tally{cluster, t, map[string]int{}}, within(t, time.Minute)
	c.fillEveryKindOfTopic(ctx)
	awaitReplicated(ctx, t, cluster, "carried-3")
	survivor := c.Node(3)
	must.NoError(t, survivor.AwaitCopy(ctx))
	for _, n := range survivor.Others() {
		loseDisk(t, n)
	}
	endNodes(ctx, t, cluster)
	must.NoError(t, c.Forget(1))
	must.NoError(t, c.Forget(2))
	offline(ctx, t, c.Nodes(), consensus.ExitConfig, "quorate consensus snapshot restore --without", "recover", "--dry-run")
	offline(ctx, t, c.Nodes(), 0, "only the absent nodes had", "snapshot", "restore", "--without", "1,2")
	must.NoError(t, c.Start(ctx))
	c.configure(ctx, "carried-3", lab.ReplicationSetting, lab.ISR) // one replica is no majority
	for topic := range c.written {
		c.configure(ctx, topic, "min.insync.replicas", "1")
	}
	c.wantUsable(ctx)
}

// Only a partition without another replica needs the operator.
//
//test:long
func TestAdviceForAPartitionThatDoesNotOpen(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		n := c.Node(3)
		c.stopEach(ctx, n)
		for topic := range c.written {
			must.NoError(t, os.WriteFile(filepath.Join(n.DataDir(), topic+"-0", logfile.CheckpointFile), []byte("garbage"), 0o600))
		}
		must.NoError(t, n.Start())
		c.awaitLog(ctx, n, "start once with --unsafe-truncate, which truncates the partition")
		must.NoError(t, n.End())
		c.startOnceWith(ctx, n, "--unsafe-truncate")
		c.wantUsable(ctx)
	})
}

// All disks go back together, which no node can notice, except for one partition of a follower.
//
//test:long
func TestAdviceForALeaderThatLacksCommittedRecords(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		follower, order := c.Node(2), []*lab.Node{c.Node(2), c.Node(1), c.Node(3)}
		c.stopEach(ctx, order...)
		var putBack []func()
		for _, n := range order {
			putBack = append(putBack, c.snapshot(ctx, n, ""))
		}
		must.NoError(t, c.Start(ctx))
		c.awaitISR(ctx, follower, 2, "isr-2")
		ahead := tally{c.Cluster, t, map[string]int{"isr-2": 100}}
		ahead.write(ctx)
		ahead.write(ctx) // so that the follower knows the first ones as committed
		c.stopEach(ctx, order...)
		putBack = append(putBack, c.snapshot(ctx, follower, "isr-2-0"), c.snapshot(ctx, follower, "replication-offset-checkpoint"))
		for _, put := range putBack {
			put()
		}
		must.NoError(t, lab.StartNodes(ctx, follower.Others()...))
		c.awaitLeader(ctx, 3, "isr-2")
		must.NoError(t, follower.Start())
		c.awaitLog(ctx, follower, "set unclean.leader.election.enable=true on the topic until this broker is in sync")
		c.configure(ctx, "isr-2", "unclean.leader.election.enable", "true")
		c.awaitISR(ctx, follower, 2, "isr-2")
		c.configure(ctx, "isr-2", "unclean.leader.election.enable", "false")
		c.written["isr-2"] = ahead.written["isr-2"]
		c.operate(ctx, "aside", "read", c.wantAside(ctx, follower, "isr-2", 100), "--produce", "isr-2")
		c.wantUsable(ctx)
	})
}

// The observer's only topic on the backend was deleted while it was down.
//
//test:long
func TestChangeOfBackendBesideADeletedTopic(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		first := c.Backend
		n := grow(ctx, t, c.Cluster, 1, "observer")[0]
		c.create(ctx, "observed", lab.ISR, n)
		c.create(ctx, "deleted", first, n)
		c.write(ctx)
		c.stopEach(ctx, n)
		c.eventually(ctx, "topic", "delete", "deleted")
		delete(c.written, "deleted")
		endNodes(ctx, t, c.Cluster)
		must.NoError(t, c.SetBackend(backends[1-slices.Index(backends, first)]))
		offline(ctx, t, c.Nodes(), 0, "Restored", "snapshot", "restore")
		must.NoError(t, c.Start(ctx))
		c.wantUsable(ctx)
	})
}
