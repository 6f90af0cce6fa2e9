package replica

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// keyStore is a compacted topic on brokers 1 to 3, whose tombstones expire at once. It has a value of the key "gone".
type keyStore struct {
	*cluster
	t      *testing.T
	id     metadata.UUID
	leader int32
}

func newKeyStore(t *testing.T, replicas ...int32) *keyStore {
	c := testCluster(t, 3, func(cfg *Config) { cfg.CleanerBackoff, cfg.ReplicaLagTimeMax = time.Hour, time.Hour })
	s := &keyStore{c, t, c.topic("state", 1, replicas,
		"cleanup.policy", "compact", "segment.bytes", "500", "min.cleanable.dirty.ratio", "0", "delete.retention.ms", "0"), 1}
	s.put("gone", []byte("old"))
	return s
}

func (s *keyStore) put(key string, value []byte) {
	b := record.NewBuilder()
	b.Add(1000, []byte(key), value)
	s.mustAppendAll(s.on(s.leader, s.id), b.Bytes())
}

// compact has brokers compact often enough to remove every tombstone that they may.
func (s *keyStore) compact(ids ...int32) {
	for range 3 {
		for i := range 10 {
			s.put("filler", fmt.Append(nil, i))
		}
		for _, id := range ids {
			s.awaitMark(id, s.id, s.on(s.leader, s.id).log.End())
			s.on(id, s.id).chores.Clean(s.t.Context())
		}
	}
}

// want checks a broker's last record of the key: "old", "tombstone" or "nothing".
func (s *keyStore) want(id int32, state string) {
	s.t.Helper()
	p := s.on(id, s.id)
	batches, err := bytesOf(p, p.log.End())
	must.NoError(s.t, err)
	got := "nothing"
	for b := range record.Split(batches) {
		for r := range b.Records(record.DefaultDecompressLimits()) {
			if string(r.Key) == "gone" {
				got = cmp.Or(string(r.Value), "tombstone")
			}
		}
	}
	if got != state {
		s.t.Errorf("broker %d has %s, want %s", id, got, state)
	}
}

func (s *keyStore) stop(id int32) {
	s.nodes[id].halt()
	s.fence(id)
}

func TestAbsentReplicaGetsItsTombstone(t *testing.T) {
	s := newKeyStore(t, 1, 2, 3)
	s.stop(3)
	s.put("gone", nil)
	s.compact(1, 2)
	s.want(1, "tombstone")
	s.want(2, "tombstone")

	s.start(3)
	s.awaitISR(s.id, 1, 2, 3)
	s.want(3, "tombstone")
	s.compact(1, 2, 3)
	for id := int32(1); id <= 3; id++ {
		s.want(id, "nothing")
	}
}

func TestOlderCopyLosesADeletedKey(t *testing.T) {
	s := newKeyStore(t, 1, 2, 3)
	dir, older := s.on(3, s.id).dir, filepath.Join(t.TempDir(), "older")
	s.stop(3)
	must.NoError(t, os.CopyFS(older, os.DirFS(dir)))
	s.start(3)
	s.awaitISR(s.id, 1, 2, 3)
	s.put("gone", nil)
	s.compact(1, 2, 3)
	s.want(1, "nothing")

	s.stop(3)
	must.NoError(t, os.RemoveAll(dir))
	must.NoError(t, os.CopyFS(dir, os.DirFS(older)))
	s.start(3)
	s.awaitISR(s.id, 1, 2, 3)
	s.want(3, "nothing")
}

// Broker 2 has removed the tombstone, and broker 1 not even the value.
func TestNewReplicaSurvivesAChangeOfLeader(t *testing.T) {
	s := newKeyStore(t, 1, 2)
	p := s.on(1, s.id)
	first, err := bytesOf(p, p.log.End())
	must.NoError(t, err)
	s.put("gone", nil)
	s.compact(2)
	s.want(2, "nothing")

	s.isolate(3, true)
	s.commit(metadata.PartitionChangeRecord{TopicID: s.id, Replicas: []int32{1, 2, 3}, Reassignment: &metadata.Reassignment{Adding: []int32{3}}})
	follower := &s.on(3, s.id).inSync.follower
	resp := kmsg.NewFetchResponseTopicPartition()
	resp.RecordBatches, resp.HighWatermark = first, p.log.End()
	must.NoError(t, follower.follow(position{leader: 1}, &resp))
	s.want(3, "old")

	s.elect(s.id, 2)
	s.isolate(3, false)
	s.awaitISR(s.id, 1, 2, 3)
	s.want(3, "nothing")
}

func TestLacksRecords(t *testing.T) {
	at := func(offset int64) []byte {
		b := record.Batch(batchOf("a", "b"))
		b.SetBaseOffset(offset)
		return b
	}
	for name, tt := range map[string]struct {
		batches []byte
		upTo    int64
		want    bool
	}{
		"contiguous":                 {slices.Concat(at(10), at(12)), 20, false},
		"a gap at the start":         {at(11), 20, true},
		"a gap between batches":      {slices.Concat(at(10), at(13)), 20, true},
		"a batch without records":    {record.NewPlaceholder(10, 1, 0), 20, true},
		"above the high watermark":   {slices.Concat(at(10), at(13)), 12, false},
		"the follower has caught up": {at(11), 10, false},
	} {
		if got := lacksRecords(tt.batches, 10, tt.upTo); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

type fixedStatus struct {
	unwatched
	status grayfailure.Status
}

func (v fixedStatus) Status() grayfailure.Status { return v.status }

func TestBrokerWithStaleMetadataKeepsTombstones(t *testing.T) {
	for _, status := range []grayfailure.Status{{Lost: "no links"}, {Sidelined: "its metadata lags"}} {
		asFollower(t, func(t *testing.T, p fixture) {
			p.m.UseVitals(fixedStatus{status: status})
			if policy, _ := (logOwner{p.Partition}).CleanPolicy(); !policy.KeepTombstones || policy.KeepMarkersBefore != allMarkers {
				t.Errorf("%+v: got %+v", status, policy)
			}
		}, "cleanup.policy", "compact")
	}
}

func TestTransactionChecksumsWaitForTheFeatureLevel(t *testing.T) {
	s := newKeyStore(t, 1)
	file := filepath.Join(s.on(1, s.id).dir, logfile.TxnSumsFile)
	for _, level := range []int16{metadata.LatestFeatureLevel - 1, metadata.LatestFeatureLevel} {
		s.commit(metadata.FeatureLevelRecord{Level: level})
		s.compact(1)
		if _, err := os.Stat(file); (err == nil) != (level == metadata.LatestFeatureLevel) {
			t.Errorf("at level %d: %v", level, err)
		}
	}
}
