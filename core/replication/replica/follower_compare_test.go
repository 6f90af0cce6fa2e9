package replica

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
)

// repeatEpoch gives both replicas of twoReplicas their own batches in one leader epoch, as a store does that has gone back. Then
// broker 2 leads alone. It returns what broker 2 has.
func (c *cluster) repeatEpoch(topic metadata.UUID, follower, leader [][]byte, prepare func(*Partition)) []byte {
	c.elect(topic, metadata.NoLeader)
	synctest.Wait()
	for id, batches := range map[int32][][]byte{1: follower, 2: leader} {
		p := c.on(id, topic)
		for _, b := range batches {
			if _, err := p.log.AppendAsLeader(p.State().LeaderEpoch, slices.Clone(b), log.AppendOptions{}); err != nil {
				c.t.Fatalf("append: %v", err)
			}
		}
	}
	pass(time.Second)
	prepare(c.on(1, topic))
	c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(int32(2)), ISR: []int32{2}})
	pass(5 * time.Second)
	return c.recordsOn(2, topic)
}

func (c *cluster) recordsOn(id int32, topic metadata.UUID) []byte {
	l := c.on(id, topic).log
	records, err := l.Read(l.Start(), l.End(), 1<<20, true)
	if err != nil {
		c.t.Fatalf("read: %v", err)
	}
	return records
}

func openDispute(p *Partition) { p.host.risks.NoteDispute(p.key.dirID(), true) }

func TestADisputedFollowerComparesItsLastBatch(t *testing.T) {
	a, b, c, x, y := batchOf("a"), batchOf("b"), batchOf("c"), batchOf("x"), batchOf("y")
	for name, tt := range map[string]struct {
		follower, leader [][]byte
		aside            []string
	}{
		"the same records":       {[][]byte{a, b}, [][]byte{a, b, c}, nil},
		"the leader has more":    {[][]byte{x, y}, [][]byte{a, b, c}, []string{"t[1 2]"}},
		"it has as many":         {[][]byte{x, y}, [][]byte{a, b}, []string{"t[1 2]"}},
		"it has one less":        {[][]byte{x, y}, [][]byte{a}, []string{"t[1]", "t[2]"}},
		"the first went to both": {[][]byte{a, y}, [][]byte{a, b}, []string{"t[1 2]"}},
		"the batches are longer": {[][]byte{x}, [][]byte{batchOf("a", "b")}, []string{"t[1]"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testCluster(t, 1, nil)
				topic := c.twoReplicas()
				want := c.repeatEpoch(topic, tt.follower, tt.leader, openDispute)
				c.awaitISR(topic, 1, 2)
				if !bytes.Equal(c.recordsOn(1, topic), want) {
					t.Error("the replicas differ")
				}
				wantAside(t, c.nodes[1].m, tt.aside...)
			})
		})
	}
}

// The metadata has gone back, so two brokers were elected in one epoch. The first has written a record alone.
func TestAFollowerComparesIfTheMetadataIsOnAStore(t *testing.T) {
	for _, onStore := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := testCluster(t, 1, func(cfg *Config) { cfg.MetadataOnStore = func() bool { return onStore } })
			topic := c.twoReplicas()
			want := c.repeatEpoch(topic, [][]byte{batchOf("x")}, [][]byte{batchOf("a"), batchOf("b")}, func(*Partition) {})
			c.awaitISR(topic, 1, 2)
			if compared := bytes.Equal(c.recordsOn(1, topic), want); compared != onStore {
				t.Errorf("on a store: %t, but the follower has compared its batch: %t", onStore, compared)
			}
		})
	}
}

// The follower knows that its records are committed, so only an operator may give them up.
func TestAFollowerWithOtherCommittedRecordsStaysOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 1, nil)
		topic := c.twoReplicas()
		want := c.repeatEpoch(topic, [][]byte{batchOf("x")}, [][]byte{batchOf("a")}, func(p *Partition) {
			openDispute(p)
			p.highWatermark.raise(2)
		})
		if isr := c.image.Load().Partition(topic, 0).ISR; len(isr) != 1 || bytes.Equal(c.recordsOn(1, topic), want) {
			t.Fatalf("the ISR is %v, or the follower has given up its records", isr)
		}
		c.commit(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.TopicResource, Name: "t"}, Name: "unclean.leader.election.enable", Value: new("true")})
		c.awaitISR(topic, 1, 2)
		if !bytes.Equal(c.recordsOn(1, topic), want) {
			t.Error("the replicas differ")
		}
		wantAside(t, c.nodes[1].m, "t[1]")
	})
}

// The leader has compacted the follower's last batch away.
func TestAFollowerThatCannotCompareStartsOver(t *testing.T) {
	for disputed, want := range map[bool][]string{true: {"orders[0 1 2]"}, false: nil} {
		asFollower(t, func(t *testing.T, p fixture) {
			p.must(p.receive(p.response(3, 3)))
			p.elect(metadata.NoLeader)
			p.m.risks.NoteDispute(p.key.dirID(), disputed)
			p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, Leader: new(int32(2)), ISR: []int32{2}, Unclean: !disputed})
			p.must(p.receive(p.response(0, 9)))
			if pos := p.position(); pos.offset != 2 {
				t.Fatalf("the follower fetches from offset %d, want its last one", pos.offset)
			}
			later := p.response(1, 9)
			record.Batch(later.RecordBatches).SetBaseOffset(5)
			p.must(p.receive(later))
			wantAside(t, p.m, want...)
			if empty := p.log.Start() == p.log.End(); empty != disputed || p.position().step != compared {
				t.Errorf("disputed %t: the log is empty: %t, and the comparison is at step %d", disputed, empty, p.position().step)
			}
		}, "retention.ms", "-1")
	}
}
