package settings

import (
	"math"
	"strconv"
	"testing"
)

// Each setting still accepts the smallest and the largest number that c58f4ae accepted, in a
// request or in the config file.
func TestReleasedRanges(t *testing.T) {
	t.Parallel()
	const int32Max, int64Max = math.MaxInt32, math.MaxInt64
	check := func(lookup func(string) (Setting, bool), name string, r within) {
		s, ok := lookup(name)
		if !ok {
			t.Errorf("%s no longer exists", name)
			return
		}
		for _, n := range []int64{r.low, r.high} {
			text := strconv.FormatInt(n, 10)
			if got, err := s.Parse(text); text != s.Unset && (err != nil || got != text) {
				t.Errorf("%s=%d: got %q, %v", name, n, got, err)
			}
		}
	}
	for name, r := range map[string]within{
		"delete.retention.ms": {0, int64Max}, "file.delete.delay.ms": {0, 0},
		"flush.messages": {1, int64Max}, "flush.ms": {0, int64Max},
		"index.interval.bytes": {1, int32Max}, "max.message.bytes": {1, int32Max},
		"min.compaction.lag.ms": {0, int64Max}, "max.compaction.lag.ms": {1, int64Max},
		"message.timestamp.after.max.ms": {0, int64Max}, "message.timestamp.before.max.ms": {0, int64Max},
		"min.insync.replicas": {1, int32Max}, "retention.bytes": {-1, int64Max}, "retention.ms": {-1, int64Max},
		"segment.bytes": {14, int32Max}, "segment.index.bytes": {4, int32Max},
		"segment.jitter.ms": {0, int64Max}, "segment.ms": {1, int64Max},
	} {
		check(Topic, name, r)
		if s, ok := Topic(name); ok {
			check(Broker, s.Inherits[0].Name, r) // the cluster-wide default took the same values
		}
	}
	for name, r := range map[string]within{
		"num.partitions": {1, 10_000}, "default.replication.factor": {0, 1000}, "min.insync.replicas": {0, 1000},
		"log.retention.hours": {-1, int64Max}, "log.retention.minutes": {-2, int64Max}, "log.retention.ms": {-2, int64Max},
		"log.retention.check.interval.ms": {1, int64Max}, "log.roll.hours": {1, int64Max}, "producer.id.expiration.ms": {1, int64Max},
		"log.cleaner.threads": {1, 64}, "log.cleaner.dedupe.buffer.size": {1 << 20, 64 << 30}, "log.cleaner.backoff.ms": {1, int64Max},
		"log.max.open.files": {0, 10_000_000}, "replica.lag.time.max.ms": {100, int64Max}, "replica.fetch.wait.max.ms": {1, 60_000},
		"wal.sync.interval.ms": {1, 60_000}, "wal.sync.interval.bytes": {1, int64Max},
		"wal.segment.bytes": {1 << 20, 2 << 30}, "wal.size.bytes": {2 << 20, int64Max},
		"offsets.topic.num.partitions": {1, 1000}, "offsets.topic.replication.factor": {0, 1000}, "offsets.retention.minutes": {1, int64Max},
		"group.initial.rebalance.delay.ms": {0, 600_000}, "group.max.size": {1, 1_000_000},
		"group.min.session.timeout.ms": {1, int64Max}, "group.max.session.timeout.ms": {1, int64Max},
		"socket.request.max.bytes": {1 << 20, 1 << 30}, "queued.max.request.bytes": {16 << 20, int64Max},
		"max.connections": {0, int64Max}, "max.connections.per.ip": {0, int64Max},
		"max.connection.creation.rate": {0, int64Max}, "max.connection.creation.rate.per.ip": {0, int64Max},
		"connections.max.idle.ms": {1000, int64Max}, "max.incremental.fetch.session.cache.slots": {0, 100_000}, "fetch.max.bytes": {1024, 1 << 30},
		"broker.session.timeout.ms": {100, int64Max}, "broker.heartbeat.interval.ms": {10, int64Max},
	} {
		check(Broker, name, r)
	}
}
