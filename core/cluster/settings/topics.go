package settings

import (
	"errors"
	"regexp"
)

const (
	maxLong = "9223372036854775807"
	minute  = 60_000
	hour    = 60 * minute
)

// Replication is the name of the setting, of topics and of brokers, that chooses between in-sync replicas and a
// consensus backend.
const Replication = "quorate.replication"

// RemoteStorage is the name of the setting that makes a topic tiered.
const RemoteStorage = "remote.storage.enable"

// Topics lists all topic settings, in alphabetical order.
var Topics = dynamic([]Setting{
	{
		Name: "cleanup.policy", Type: List, Default: "delete", Inherits: from("log.cleanup.policy"), valid: listOf{"delete", "compact"},
		Doc: "What happens to old segments: delete removes them by age and size, compact keeps the newest record of each key. Both may be set; with neither, everything is kept.",
	}, {
		Name: "compression.gzip.level", Type: Int, Default: "-1", Inherits: from("compression.gzip.level"), valid: or{within{1, 9}, "-1"},
		Doc: "Level for compression.type gzip; -1 is the codec's default.",
	}, {
		Name: "compression.lz4.level", Type: Int, Default: "9", Inherits: from("compression.lz4.level"), valid: within{1, 17},
		Doc: "Level for compression.type lz4.",
	}, {
		Name: "compression.type", Type: String, Default: "producer", Inherits: from("compression.type"), valid: words{"uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"},
		Doc: "Codec that records are stored with; producer keeps the one they arrived with.",
	}, {
		Name: "compression.zstd.level", Type: Int, Default: "3", Inherits: from("compression.zstd.level"), valid: within{-131072, 22},
		Doc: "Level for compression.type zstd.",
	}, {
		Name: "delete.retention.ms", Type: Long, Default: "86400000", Inherits: from("log.cleaner.delete.retention.ms"), valid: atLeast(0),
		Doc: "How long compaction keeps tombstones.",
	}, {
		Name: "durability.sync", Type: String, Default: "always", Inherits: from("wal.sync"), valid: words{"always", "interval", "os"},
		Doc: "When a record may be acknowledged: after it is synced to disk (always), immediately with a periodic sync (interval), or immediately with syncing left to the operating system (os).",
	}, {
		Name: DeadLetterEnable, Type: Boolean, Default: "false",
		Doc: "Whether share groups may use the topic as their dead-letter topic. They then need no permission to write to it.",
	}, {
		Name: "file.delete.delay.ms", Type: Long, Default: "0", Inherits: from("log.segment.delete.delay.ms"), valid: noEffect{atLeast(0)},
		Kafka: "60000", Why: "Kafka delays removal to protect readers; here they can still read a removed file.",
		Doc: "Has no effect: files are removed immediately, and open files stay readable.",
	}, {
		Name: "flush.messages", Type: Long, Default: maxLong, Inherits: from("log.flush.interval.messages"), valid: atLeast(1),
		Doc: "Number of records after which the log is synced even if no producer waits for it; 1 syncs before each acknowledgement.",
	}, {
		Name: "flush.ms", Type: Long, Default: maxLong, Inherits: from("log.flush.interval.ms", "log.flush.scheduler.interval.ms"), valid: atLeast(0),
		Doc: "Time after which the log is synced even if no producer waits for it; 0 syncs before each acknowledgement.",
	}, {
		Name: "follower.replication.throttled.replicas", Type: List, valid: throttledReplicas{},
		Doc: "Replicas whose fetching is limited by follower.replication.throttled.rate: * for all, or partition:broker pairs.",
	}, {
		Name: "index.interval.bytes", Type: Int, Default: "4096", Inherits: from("log.index.interval.bytes"), valid: atLeast(0),
		Doc: "Distance between the entries of a segment's offset index.",
	}, {
		Name: "internal.segment.bytes", Type: Int, valid: atLeast(14), Internal: true,
		Doc: "Replaces segment.bytes. Kafka's tests set it to get small segments.",
	}, {
		Name: "leader.replication.throttled.replicas", Type: List, valid: throttledReplicas{},
		Doc: "Replicas whose outgoing replication is limited by leader.replication.throttled.rate: * for all, or partition:broker pairs.",
	}, {
		Name: "local.retention.bytes", Type: Long, Default: "-2", Inherits: from("log.local.retention.bytes"), valid: atLeast(-2),
		Doc: "Local size above which a tiered partition's uploaded segments are deleted from the brokers' disks; -1 is no limit, and -2 stands for retention.bytes.",
	}, {
		Name: "local.retention.ms", Type: Long, Default: "-2", Inherits: from("log.local.retention.ms"), valid: atLeast(-2),
		Doc: "Age at which a tiered partition's uploaded segments are deleted from the brokers' disks; -1 is never, and -2 stands for retention.ms.",
	}, {
		Name: "max.compaction.lag.ms", Type: Long, Default: maxLong, Inherits: from("log.cleaner.max.compaction.lag.ms"), valid: atLeast(1),
		Doc: "Longest time that a record may stay uncompacted.",
	}, {
		Name: "max.decompressed.message.bytes", Type: Int, Default: "2147483639", Inherits: from("max.decompressed.message.bytes"), valid: atLeast(1),
		Doc: "Size of the largest record batch after decompression; at most 128 MiB regardless of this value.",
	}, {
		Name: "max.message.bytes", Type: Int, Default: "1048588", Inherits: from("message.max.bytes"), valid: atLeast(0),
		Doc: "Size of the largest record batch, as it is stored; 100 MiB at most regardless of this value.",
	}, {
		Name: "message.timestamp.after.max.ms", Type: Long, Default: "3600000", Inherits: from("log.message.timestamp.after.max.ms"), valid: atLeast(0),
		Doc: "How far a record's timestamp may be ahead of the cluster's time.",
	}, {
		Name: "message.timestamp.before.max.ms", Type: Long, Default: maxLong, Inherits: from("log.message.timestamp.before.max.ms"), valid: atLeast(0),
		Doc: "How far a record's timestamp may be behind the cluster's time.",
	}, {
		Name: "message.timestamp.type", Type: String, Default: "CreateTime", Inherits: from("log.message.timestamp.type"), valid: words{"CreateTime", "LogAppendTime"},
		Doc: "Which clock sets a record's timestamp: the producer's (CreateTime) or the cluster's (LogAppendTime).",
	}, {
		Name: "min.cleanable.dirty.ratio", Type: Double, Default: "0.5", Inherits: from("log.cleaner.min.cleanable.ratio"), valid: fraction{},
		Doc: "Share of a log that must be uncompacted before it is compacted.",
	}, {
		Name: "min.compaction.lag.ms", Type: Long, Default: "0", Inherits: from("log.cleaner.min.compaction.lag.ms"), valid: atLeast(0),
		Doc: "Shortest time that a record stays uncompacted.",
	}, {
		Name: MinISR, Type: Int, Default: "1", Inherits: from(MinISR), valid: atLeast(1),
		Doc: "Minimum number of in-sync replicas for an acks=all write to be accepted.",
	}, {
		Name: "preallocate", Type: Boolean, Default: "false", Inherits: from("log.preallocate"), valid: noEffect{},
		Doc: "Has no effect: segments grow as they are written, and only the commit log is preallocated.",
	}, {
		Name: Replication, Type: String, Default: "isr", Inherits: from(Replication), valid: mechanism{}, folded: true,
		Doc: "What replicates the topic: in-sync replicas (isr), or the consensus backend of that name.",
	}, {
		Name: "remote.copy.lag.bytes", Type: Long, Default: "-1", Inherits: from("log.remote.copy.lag.bytes"), valid: atLeast(-1),
		Doc: "A closed segment is uploaded once this many newer bytes follow it, or after remote.copy.lag.ms; -1 stands for local.retention.bytes.",
	}, {
		Name: "remote.copy.lag.ms", Type: Long, Default: "0", Inherits: from("log.remote.copy.lag.ms"), valid: atLeast(-1),
		Doc: "A closed segment is uploaded once its newest record is this old, or after remote.copy.lag.bytes; -1 stands for local.retention.ms.",
	}, {
		Name: "remote.log.copy.disable", Type: Boolean, Default: "false",
		Doc: "Stops the uploads of a tiered topic. Uploaded records stay readable.",
	}, {
		Name: "remote.log.delete.on.disable", Type: Boolean, Default: "false",
		Doc: "Allows turning remote.storage.enable off, which deletes the records that are only in the object store.",
	}, {
		Name: RemoteStorage, Type: Boolean, Default: "false",
		Doc: "Whether the topic is tiered: closed segments are uploaded to the object store that tiering/url names.",
	}, {
		Name: "retention.bytes", Type: Long, Default: "-1", Inherits: from("log.retention.bytes"),
		Doc: "Size above which a partition's oldest segments are deleted; -1 is no limit.",
	}, {
		Name: "retention.ms", Type: Long, Default: "604800000", valid: atLeast(-1),
		Inherits: []Synonym{{Name: "log.retention.ms"}, {"log.retention.minutes", minute}, {"log.retention.hours", hour}},
		Doc:      "Age at which records are deleted; -1 is never.",
	}, {
		// Kafka 4 demands 1 MiB. The test suites of clients rely on the minimum of Kafka 3.
		Name: "segment.bytes", Type: Int, Default: "1073741824", Inherits: from("log.segment.bytes"), valid: atLeast(14),
		Doc: "Size at which a segment is rolled.",
	}, {
		Name: "segment.index.bytes", Type: Int, Default: "10485760", Inherits: from("log.index.size.max.bytes"), valid: atLeast(4),
		Doc: "Size of a segment's offset index at which the segment is rolled.",
	}, {
		Name: "segment.jitter.ms", Type: Long, Default: "0", valid: atLeast(0),
		Inherits: []Synonym{{Name: "log.roll.jitter.ms"}, {"log.roll.jitter.hours", hour}},
		Doc:      "Maximum random time subtracted from segment.ms, so that segments do not roll together.",
	}, {
		Name: "segment.ms", Type: Long, Default: "604800000", valid: atLeast(1),
		Inherits: []Synonym{{Name: "log.roll.ms"}, {"log.roll.hours", hour}},
		Doc:      "Age at which a segment is rolled.",
	}, {
		Name: "unclean.leader.election.enable", Type: Boolean, Default: "false", Inherits: from("unclean.leader.election.enable"),
		Doc: "Whether a replica outside the ISR may become leader when no other can. This loses records.",
	},
})

func from(names ...string) (list []Synonym) {
	for _, name := range names {
		list = append(list, Synonym{Name: name})
	}
	return list
}

func dynamic(table []Setting) []Setting {
	for n := range table {
		table[n].Dynamic = true
	}
	return table
}

// throttledReplicas accepts * or partition:broker pairs.
type throttledReplicas struct{}

var replicaPair = regexp.MustCompile(`^([0-9]+:[0-9]+)?$`)

func (throttledReplicas) check(value string) error {
	if value == "*" {
		return nil
	}
	for _, item := range Split(value) {
		if !replicaPair.MatchString(item) {
			return errors.New("must be the literal '*' or a list of replicas in the following format: [partitionId]:[brokerId],[partitionId]:[brokerId],...") //nolint:staticcheck // Kafka's sentence
		}
	}
	return nil
}

func (throttledReplicas) String() string { return "*, or a list of partition:broker" }
