package replica

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

func TestOpenTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 2, nil)
		topic := c.topic("orders", 1, []int32{1, 2})
		c.mustAppendAll(c.on(1, topic), inTransaction(1, 0, "ended"), inTransaction(2, 0, "open"), marker(record.Commit, 1))
		want := []OpenTransaction{{Topic: "orders", ProducerID: 2, CoordinatorEpoch: -1, First: 1}}
		if got := c.nodes[1].m.OpenTransactions(); !slices.Equal(got, want) {
			t.Errorf("the leader has %+v, want %+v", got, want)
		}
		if got := c.nodes[2].m.OpenTransactions(); len(got) > 0 {
			t.Errorf("the follower has %+v", got)
		}

		restoring := metadata.MirrorTopic{TopicID: topic, Source: metadata.RestoreSource, Settings: []string{"origin"}}
		c.commit(metadata.MirrorRecord{Source: restoring.Source}, metadata.MirrorTopicRecord{MirrorTopic: restoring})
		c.elect(topic, 2)
		synctest.Wait()
		if got := c.nodes[2].m.OpenTransactions(); len(got) > 0 {
			t.Errorf("a topic that is being restored has %+v", got)
		}
		c.commit(metadata.MirrorTopicRecord{MirrorTopic: restoring, Remove: true})
		c.elect(topic, 1)
		synctest.Wait()
		if got := c.nodes[1].m.OpenTransactions(); len(got) != 1 {
			t.Errorf("after the restore it has %+v", got)
		}
	})
}

// The damaged segment may hold the marker.
func TestOpenTransactionsOfADamagedLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 1, nil)
		topic, value := c.topic("t", 1, []int32{1}, untieredSettings...), strings.Repeat("x", 300) // a segment each
		c.mustAppendAll(c.on(1, topic), inTransaction(1, 0, value), batchOf(value), batchOf(value))
		c.nodes[1].halt()
		must.NoError(t, os.Remove(logfile.Name(filepath.Join(c.nodes[1].dir, "t-0"), 1, logfile.LogSuffix)))
		c.start(1)
		pass(time.Second)
		if producers, err := c.on(1, topic).Producers(); len(producers) != 1 || producers[0].CurrentTxnFirst != 0 {
			t.Fatalf("got %+v, %v, want a leader with an open transaction", producers, err)
		}
		if got := c.nodes[1].m.OpenTransactions(); len(got) > 0 {
			t.Errorf("got %+v", got)
		}
	})
}
