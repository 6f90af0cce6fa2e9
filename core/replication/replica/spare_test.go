package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica/repair"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// repairNetwork carries the calls of repairs between the brokers of a cluster.
type repairNetwork struct{ repairers sync.Map }

func (n *repairNetwork) Call(ctx context.Context, broker int32, _, _ string, args, result any) (bulk []byte, err error) {
	r, ok := n.repairers.Load(broker)
	if !ok {
		return nil, errors.New("connection refused")
	}
	switch req := args.(type) {
	case repair.PieceRequest:
		*result.(*repair.PieceResponse), bulk, err = r.(*repair.Repairer).Serve(ctx, req)
	case repair.VouchRequest:
		*result.(*repair.VouchResponse), err = r.(*repair.Repairer).Vouch(ctx, req)
	}
	return bulk, err
}

func (*repairNetwork) Resign(context.Context, metadata.UUID, int32, int32, int32) error {
	return errors.New("there is no controller")
}

// twoReplicas adds broker 2, and a topic with one record that it leads and broker 1 follows.
func (c *cluster) twoReplicas() metadata.UUID {
	c.nodes[2] = &node{c: c, id: 2, dir: c.root + "/2"}
	c.start(2)
	topic := c.topic("t", 1, []int32{2, 1}, "retention.ms", "-1")
	c.awaitMark(1, topic, c.mustProduce(c.on(2, topic), AcksAll, "precious").End)
	return topic
}

func (c *cluster) rot(id int32) {
	name := logfile.Name(filepath.Join(c.nodes[id].dir, "t-0"), 0, logfile.LogSuffix)
	flushErr := c.nodes[id].m.files.Flush()
	b, err := os.ReadFile(name)
	if err = errors.Join(flushErr, err, os.WriteFile(name, bytes.Replace(b, []byte("precious"), []byte("specious"), 1), 0o600)); err != nil {
		c.t.Fatalf("damage the log: %v", err)
	}
}

func (c *cluster) awaitFreed(id int32) {
	c.await("the space is freed", func() bool {
		left, _ := filepath.Glob(filepath.Join(c.nodes[id].dir, "t-0*"))
		return len(left) == 0
	})
}

func TestAMoveKeepsTheLastGoodCopy(t *testing.T) {
	inEveryState(t, func(t *testing.T, c *cluster, meanwhile func(func())) {
		topic := c.twoReplicas()
		c.rot(2)
		meanwhile(func() { c.commit(movedTo(topic, 2)) })
		wantAside(t, c.nodes[1].m)
		c.awaitFreed(1)
		if got := valuesOf(t, c.on(2, topic), 1); !slices.Equal(got, []string{"precious"}) {
			t.Errorf("the remaining replica has %q", got)
		}
	})
}

func TestASpareLiesAsideWhileNoReplicaVouches(t *testing.T) {
	for name, end := range map[string]func(*cluster, metadata.UUID){
		"the replica returns":  func(c *cluster, _ metadata.UUID) { c.start(2) },
		"the topic is deleted": func(c *cluster, topic metadata.UUID) { c.commit(metadata.RemoveTopicRecord{ID: topic}) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testCluster(t, 1, nil)
				topic := c.twoReplicas()
				c.nodes[2].halt()
				c.commit(movedTo(topic, 2))
				c.kill(1)
				c.start(1)
				pass(time.Minute)
				wantAside(t, c.nodes[1].m, "t[0]")
				end(c, topic)
				c.awaitFreed(1)
			})
		})
	}
}

// leadEmpty makes broker 2 lead with an empty disk.
func (c *cluster) leadEmpty(topic metadata.UUID, unclean bool) {
	c.nodes[2].halt()
	c.elect(topic, metadata.NoLeader)
	c.nodes[2].dir += "-empty"
	c.start(2)
	c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(int32(2)), ISR: []int32{2}, Unclean: unclean})
	pass(5 * time.Second)
}

// leaveSpare stops broker 1 with a spare for which no replica has vouched.
func (c *cluster) leaveSpare(topic metadata.UUID) {
	c.nodes[2].halt()
	c.commit(movedTo(topic, 2))
	c.kill(1)
	c.start(2)
}

// skipFirst damages offset 0 on some brokers, and skips it.
func (c *cluster) skipFirst(topic metadata.UUID, ids ...int32) {
	for _, id := range ids {
		c.rot(id)
	}
	for _, id := range ids {
		l := c.on(id, topic).log
		if err := l.Scrub(0, 1, func(log.Scrubbed) error { return nil }); err != nil {
			c.t.Fatalf("scrub: %v", err)
		}
		c.nodes[id].m.repairs.Repairer.Skip(adminrpc.PartitionRange{Topic: "t"})
		c.await("the damage is skipped", func() bool { return !l.NeedsRepair() })
	}
}

func TestASpareStaysIfTheReplicasLoseItsRecords(t *testing.T) {
	for name, lose := range map[string]func(*cluster, metadata.UUID){
		"unclean election": func(c *cluster, topic metadata.UUID) { c.leadEmpty(topic, true) },
		"skip":             func(c *cluster, topic metadata.UUID) { c.skipFirst(topic, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testCluster(t, 1, nil)
				topic := c.twoReplicas()
				c.leaveSpare(topic)
				lose(c, topic)
				c.mustProduce(c.on(2, topic), AcksAll, "other")
				c.start(1)
				pass(5 * time.Second)
				wantAside(t, c.nodes[1].m, "t[0]")
				c.nodes[2].halt()
				c.kill(1)
				c.start(1)
				wantAside(t, c.nodes[1].m, "t[0]")
			})
		})
	}
}

func TestAMoveFreesItsSpaceAfterEarlierTrouble(t *testing.T) {
	for name, trouble := range map[string]func(*cluster, metadata.UUID){
		"unclean election": func(c *cluster, topic metadata.UUID) {
			c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(int32(1)), ISR: []int32{1}, Unclean: true})
		},
		"skip": func(c *cluster, topic metadata.UUID) { c.skipFirst(topic, 2, 1) },
		"dispute": func(c *cluster, topic metadata.UUID) {
			c.leadEmpty(topic, false)
			c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(int32(1)), ISR: []int32{1}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testCluster(t, 1, nil)
				topic := c.twoReplicas()
				trouble(c, topic)
				pass(5 * time.Second)
				c.leaveSpare(topic)
				c.start(1)
				c.awaitFreed(1)
			})
		})
	}
}

// The metadata's store may have lost the ISR under which the absent replica has acknowledged its last records.
func TestAnAbsenceOnAStoreKeepsAMovedReplica(t *testing.T) {
	type life struct{ onStore, crashes, returnsFirst bool }
	for l, kept := range map[life]bool{
		{onStore: true, crashes: true}: true, {onStore: true, crashes: true, returnsFirst: true}: true,
		{onStore: true}: true, {onStore: true, returnsFirst: true}: true,
		{crashes: true}: false, {crashes: true, returnsFirst: true}: false,
	} {
		t.Run(fmt.Sprintf("%+v", l), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testCluster(t, 1, func(cfg *Config) { cfg.MetadataOnStore = func() bool { return l.onStore } })
				topic := c.twoReplicas()
				if l.crashes {
					c.kill(1)
				} else {
					c.nodes[1].halt()
				}
				c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(metadata.NoLeader), ISR: []int32{2}})
				if l.returnsFirst {
					c.start(1)
					pass(time.Second)
				}
				c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(int32(2)), Replicas: []int32{2}, ISR: []int32{2}})
				if !l.returnsFirst {
					c.start(1)
				}
				if !kept {
					c.awaitFreed(1)
					return
				}
				pass(time.Minute)
				wantAside(t, c.nodes[1].m, "t[0]")
			})
		})
	}
}

func TestADisputeLastsUntilAFollowerHasTheRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 1, nil)
		topic := c.twoReplicas()
		c.leadEmpty(topic, false)
		c.mustProduce(c.on(2, topic), AcksAll, "other")
		c.isolate(2, true)
		c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(int32(1)), ISR: []int32{1, 2}})
		c.commit(movedTo(topic, 2))
		pass(5 * time.Second)
		wantAside(t, c.nodes[1].m, "t[0]")
	})
}

// The partition is idle, so the leader admits its former leader to the ISR long before a fetch times out.
func TestADisputeEndsWithoutALongPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 1, func(cfg *Config) { cfg.FetchMaxWait, cfg.ReplicaLagTimeMax = time.Minute, time.Hour })
		topic := c.twoReplicas()
		c.nodes[2].halt()
		c.elect(topic, 1)
		c.mustProduce(c.on(1, topic), AcksLeader, "unreplicated")
		c.elect(topic, metadata.NoLeader)
		c.start(2)
		c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(int32(2)), ISR: []int32{2}})
		c.awaitISR(topic, 1, 2)
		synctest.Wait()
		c.commit(movedTo(topic, 2))
		pass(5 * time.Second)
		wantAside(t, c.nodes[1].m, "t[1]")
	})
}

func TestADisputeSurvivesARestart(t *testing.T) {
	for name, end := range map[string]func(*cluster, metadata.UUID){
		"moved away": func(c *cluster, topic metadata.UUID) { c.commit(movedTo(topic, 2)) },
		"overtaken": func(c *cluster, topic metadata.UUID) {
			c.mustProduce(c.on(2, topic), AcksAll, "other")
			if err := c.on(2, topic).discarder.deleteBefore(c.mustProduce(c.on(2, topic), AcksAll, "records").End); err != nil {
				c.t.Fatalf("delete records: %v", err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testCluster(t, 1, nil)
				topic := c.twoReplicas()
				c.leadEmpty(topic, false)
				c.kill(1)
				end(c, topic)
				c.start(1)
				pass(5 * time.Second)
				wantAside(t, c.nodes[1].m, "t[0]")
			})
		})
	}
}

func TestDamagedHighWatermarksAreLearnedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 1, nil)
		topic := c.twoReplicas()
		c.nodes[1].halt()
		if err := os.WriteFile(filepath.Join(c.nodes[1].dir, checkpointFile), []byte("3\n?"), 0o600); err != nil {
			t.Fatal(err)
		}
		c.start(1)
		c.awaitMark(1, topic, 1)
	})
}
