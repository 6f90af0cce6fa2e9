package replica

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// Two leaders of one loglet have committed different records with the same offsets and leader epoch.
func TestFollowerReplacesSuspectRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		findings := logchecksum.NewRegistry(logchecksum.Findings{})
		c := newCluster(t, t.TempDir(), 2, func(cfg *Config) { cfg.Findings = findings })
		defer c.close()
		topic := c.topic("orders", 1, []int32{1, 2})
		c.mustProduce(c.on(1, topic), AcksAll, "agreed")
		c.awaitMark(2, topic, 1)
		c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(metadata.NoLeader)})
		synctest.Wait()
		epoch := c.image.Load().Partition(topic, 0).LeaderEpoch
		for id, value := range map[int32]string{1: "left", 2: "right"} {
			p := c.on(id, topic)
			batch := leaderBatch(1, epoch, value)
			room, err := p.log.Reserve(len(batch), nil)
			if err == nil {
				_, err = p.log.AppendAsFollower(batch, &room)
			}
			if err != nil {
				t.Fatal(err)
			}
			p.highWatermark.raise(2)
		}
		findings.AddSuspects([]logchecksum.Suspect{{Topic: topic, From: 1, Epoch: epoch}})

		c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(int32(1)), ISR: []int32{1}, Unclean: true, MinLeaderEpoch: epoch + metadata.MaxUnrecordedTerms})
		c.awaitISR(topic, 1, 2)
		c.awaitMark(2, topic, 2)
		if got := valuesOf(t, c.on(2, topic), 2); !slices.Equal(got, []string{"agreed", "left"}) {
			t.Errorf("the follower has %q, want the leader's records", got)
		}
		wantAside(t, c.nodes[2].manager(), "orders[1]")
		wantAside(t, c.nodes[1].manager())
	})
}
