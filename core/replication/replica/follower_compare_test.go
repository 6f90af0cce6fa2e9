package replica

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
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
			if onStore {
				wantAside(t, c.nodes[1].m, "t[1]")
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
		before := c.reads.Load()
		pass(time.Second)
		if reads, most := c.reads.Load()-before, 3*int64(time.Second/c.nodes[1].m.cfg.BackoffMax); reads > most {
			t.Errorf("the follower has fetched %d times in a second, want it to back off to at most %d", reads, most)
		}
		c.commit(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.TopicResource, Name: "t"}, Name: "unclean.leader.election.enable", Value: new("true")})
		c.awaitISR(topic, 1, 2)
		if !bytes.Equal(c.recordsOn(1, topic), want) {
			t.Error("the replicas differ")
		}
		wantAside(t, c.nodes[1].m, "t[1]")
	})
}

// setback is what has happened to a follower by the time that it returns, outside the ISR.
type setback struct{ disputed, unclean, onStore, crashed bool }

// after runs f on a follower that has three records, of which two are committed.
func (s setback) after(t *testing.T, f func(*testing.T, fixture)) {
	t.Helper()
	asFollower(t, func(t *testing.T, p fixture) {
		p.must(p.receive(p.response(3, 2)))
		p.elect(metadata.NoLeader)
		p.m.risks.NoteDispute(p.key.dirID(), s.disputed)
		p.images.onStore.Store(s.onStore)
		if s.crashed {
			p.must(p.m.risks.Raise(p.key.dirID(), election.Crashed))
		}
		p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, Leader: new(int32(2)), ISR: []int32{2}, Unclean: s.unclean})
		f(t, p)
	}, "retention.ms", "-1")
}

func TestAFollowerThatCannotCompareStartsOver(t *testing.T) {
	compacted := func(p fixture) *kmsg.FetchResponseTopicPartition {
		later := p.response(1, 9)
		record.Batch(later.RecordBatches).SetBaseOffset(5)
		return later
	}
	tiered := func(p fixture) *kmsg.FetchResponseTopicPartition {
		resp := p.response(0, 9)
		resp.ErrorCode = int16(protocol.OffsetMovedToTieredStorage)
		return resp
	}
	all := []string{"orders[0 1 2]"}
	for name, tt := range map[string]struct {
		setback
		answer func(fixture) *kmsg.FetchResponseTopicPartition
		aside  []string
	}{
		"compacted, with a dispute":            {setback{disputed: true}, compacted, all},
		"compacted, after an unclean election": {setback{unclean: true}, compacted, all},
		"compacted, on a store":                {setback{onStore: true}, compacted, all},
		"tiered, with a dispute":               {setback{disputed: true}, tiered, all},
		"tiered, on a store after a crash":     {setback{onStore: true, crashed: true}, tiered, all},
		"tiered, on a store":                   {setback{onStore: true}, tiered, all},
	} {
		t.Run(name, func(t *testing.T) {
			tt.after(t, func(t *testing.T, p fixture) {
				p.must(p.receive(p.response(0, 9)))
				if pos := p.position(); pos.offset != 2 {
					t.Fatalf("the follower fetches from offset %d, want its last one", pos.offset)
				}
				p.must(p.receive(tt.answer(p)))
				wantAside(t, p.m, tt.aside...)
				if start, end, step := p.log.Start(), p.log.End(), p.position().step; start != end || step != compared {
					t.Errorf("the log has the offsets from %d up to %d, and the comparison is at step %d", start, end, step)
				}
			})
		})
	}
}

// A report's response shows only that the leader epochs fit.
func TestAReportEndsNoComparison(t *testing.T) {
	for _, s := range []setback{{onStore: true}, {unclean: true}, {disputed: true}} {
		s.after(t, func(t *testing.T, p fixture) {
			p.inSync.follower.learnHighWatermark(p.position(), p.response(0, 9))
			if step := p.position().step; step != comparingEpochs {
				t.Errorf("%+v: the comparison is at step %d", s, step)
			}
			p.wantOffsets(0, 2, 3)
		})
	}
}

// A batch that a quota has left out, or that is damaged, decides nothing.
func TestAComparisonWaitsForAnIntactBatch(t *testing.T) {
	for _, batches := range [][]byte{nil, append(batchOf("a")[:record.HeaderSize], "damaged"...)} {
		setback{onStore: true}.after(t, func(t *testing.T, p fixture) {
			p.must(p.receive(p.response(0, 9)))
			resp := p.response(0, 9)
			resp.RecordBatches = batches
			if err := p.receive(resp); err == nil || p.position().step != comparingEpochs {
				t.Errorf("got %v at step %d, want a pause before the comparison begins again", err, p.position().step)
			}
			p.wantOffsets(0, 2, 3)
		})
	}
}

// The store may have lost the change of the ISR under which the last record was acknowledged.
func TestAReturnOnAStoreMakesAFollowerKeepItsTail(t *testing.T) {
	for _, s := range []setback{{}, {onStore: true}, {crashed: true}, {onStore: true, crashed: true}} {
		var cut, overtaken []string
		if s.onStore {
			cut, overtaken = []string{"orders[2]"}, []string{"orders[0 1 2]"}
		}
		s.after(t, func(t *testing.T, p fixture) {
			resp := p.divergence(2)
			resp.DivergingEpoch.Epoch = p.log.EpochAt(1)
			p.must(p.receive(resp))
			p.wantOffsets(0, 2, 2)
			wantAside(t, p.m, cut...)
		})
		s.after(t, func(t *testing.T, p fixture) {
			resp := p.response(0, 9)
			resp.ErrorCode, resp.LogStartOffset = int16(protocol.OffsetOutOfRange), 7
			p.must(p.receive(resp))
			p.wantOffsets(7, 7, 7)
			wantAside(t, p.m, overtaken...)
		})
	}
}

// The metadata goes back to before an election, and the leader deletes the offset of the record that the other replica has
// acknowledged alone.
func TestADeletionHidesNoRecordOfALostElection(t *testing.T) {
	for _, kill := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := testCluster(t, 1, func(cfg *Config) { cfg.MetadataOnStore = func() bool { return true } })
			topic := c.twoReplicas()
			c.nodes[2].halt()
			dump := c.image.Load()
			c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(int32(1)), ISR: []int32{1}})
			pass(time.Second)
			c.mustProduce(c.on(1, topic), AcksAll, "acknowledged")
			if kill {
				c.kill(1)
			} else {
				c.nodes[1].halt()
			}
			c.image.Store(dump)
			c.start(2)
			c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(metadata.NoLeader), ISR: []int32{2}})
			c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(int32(2)), ISR: []int32{2}})
			pass(time.Second)
			leader := c.on(2, topic)
			for _, v := range []string{"a", "b", "c"} {
				c.mustProduce(leader, AcksAll, v)
			}
			if err := leader.discarder.deleteBefore(3); err != nil {
				t.Fatal(err)
			}
			c.start(1)
			pass(10 * time.Second)
			wantAside(t, c.nodes[1].m, "t[0 1]")
		})
	}
}
