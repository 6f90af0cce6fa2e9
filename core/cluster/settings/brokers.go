package settings

import "slices"

// RackAwareSelector is the value of replica.selector.class that turns on reads from followers.
const RackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"

// The settings behind `quorate broker drain` and `quorate cluster rebalance`.
const (
	// Cordon keeps new replicas off a broker (KIP-1066).
	Cordon = "cordoned.log.dirs"
	// ReassignmentRate limits only the replicas that reassignments add. Unlike Kafka's replication quotas it needs no
	// lists of replicas, so a command can set and remove it without touching an operator's quotas.
	ReassignmentRate = "reassignment.throttled.rate"
)

// The settings whose defaults follow the size of the cluster, or of the partition.
const (
	DefaultFactor      = "default.replication.factor"
	OffsetsFactor      = "offsets.topic.replication.factor"
	TransactionsFactor = "transaction.state.log.replication.factor"
	MinISR             = "min.insync.replicas" // of topics and of brokers
	TransactionsMinISR = "transaction.state.log.min.isr"
)

// RemoteStorageSystem is the name of the setting by which a broker reports that it has an object store.
const RemoteStorageSystem = "remote.log.storage.system.enable"

// DeleteInherited is the name of the setting that lets a restored cluster delete its predecessor's objects.
const DeleteInherited = "remote.log.delete.inherited"

// DiskFloor names the free space below which a broker refuses records.
const DiskFloor = "disk.min.free.bytes"

// DiskLimit names the most that a broker's data directory may hold.
const DiskLimit = "disk.max.bytes"

// FeatureLevelDelay names how long a broker runs before it agrees to a higher feature level.
const FeatureLevelDelay = "feature.level.delay.ms"

// Brokers lists all broker settings, in the order of the config file.
var Brokers = slices.Concat([]Setting{
	{
		Name: "num.partitions", Type: Int, Default: "1", valid: within{1, 10_000},
		Doc: "Default number of partitions for a new topic.",
	},
	{
		Name: DefaultFactor, Type: Int, Default: "1", Unset: "0", valid: within{1, 1000},
		Kafka: "1", Why: "A cluster of three or more nodes keeps its data when one is lost.",
		Doc: "Default replication factor for a new topic; 0: the number of brokers that are not drained, at most 3.",
	},
	derived(MinISR, "0: 2 for a partition with 3 replicas or more, else 1."),
	{
		Name: "auto.create.topics.enable", Type: Boolean, Default: "true",
		Doc: "Whether a topic is created when a client asks for it by name.",
	},
	{
		Name: "delete.topic.enable", Type: Boolean, Default: "true",
		Doc: "Whether topics can be deleted.",
	},
	{
		Name: "max.request.partition.size.limit", Type: Int, Default: "2000", valid: atLeast(1),
		Doc: "Maximum number of partitions in one page of DescribeTopicPartitions.",
	},
	{
		Name: "telemetry.max.bytes", Type: Int, Default: "1048576", valid: within{1, 16 << 20},
		Doc: "Maximum size of the metrics that a client pushes at once, after decompression.",
	},

	{
		Name: "log.retention.hours", Type: Int, wide: true, Default: "168", valid: atLeast(-1),
		Doc: "Age at which records are deleted; -1 is never.",
	},
	{
		Name: "log.retention.minutes", Type: Int, wide: true, Unset: "-2", valid: atLeast(-1),
		Doc: "Like log.retention.hours, in minutes, and overrides it.",
	},
	{
		Name: "log.retention.ms", Type: Long, Unset: "-2", valid: except{atLeast(-1), "0", "it would delete the records of every topic immediately"}, Dynamic: true,
		Doc: "Like log.retention.hours, in milliseconds. Overrides it and log.retention.minutes.",
	},
	inherited("retention.bytes"),
	{
		Name: "log.retention.check.interval.ms", Type: Long, Default: "300000", valid: atLeast(1),
		Doc: "Time between checks for segments to delete.",
	},
	inherited("segment.bytes"),
	{
		Name: "log.roll.hours", Type: Int, wide: true, Default: "168", valid: atLeast(1),
		Doc: "Age at which a segment is rolled.",
	},
	{
		Name: "log.roll.ms", Type: Long, valid: atLeast(1), Dynamic: true,
		Doc: "Like log.roll.hours, in milliseconds, and overrides it.",
	},
	{
		Name: "log.roll.jitter.hours", Type: Int, Default: "0", valid: atLeast(0),
		Doc: "Maximum random time subtracted from a segment's roll age, so that segments do not roll together.",
	},
	{
		Name: "log.roll.jitter.ms", Type: Long, valid: atLeast(0), Dynamic: true,
		Doc: "Like log.roll.jitter.hours, in milliseconds, and overrides it.",
	},
	inherited("index.interval.bytes"),
	inherited("segment.index.bytes"),
	inherited("cleanup.policy"),
	{
		Name: "log.cleaner.threads", Type: Int, Default: "1", valid: within{1, 64}, Dynamic: true,
		Doc: "Number of logs that are compacted at a time.",
	},
	{
		Name: "log.cleaner.dedupe.buffer.size", Type: Long, Default: "134217728", valid: within{1 << 20, 64 << 30}, Dynamic: true,
		Doc: "Memory for the keys of all logs that are being compacted, 24 bytes per key.",
	},
	{
		Name: "log.cleaner.io.max.bytes.per.second", Type: Double, Default: "1.7976931348623157E308", valid: positive{}, Dynamic: true,
		Doc: "Maximum number of bytes that compaction reads and writes per second; 0: no limit.",
	},
	{
		Name: "log.cleaner.backoff.ms", Type: Long, Default: "15000", valid: atLeast(1), Dynamic: true,
		Doc: "Time between checks for logs to compact.",
	},
	inherited("delete.retention.ms"),
	inherited("min.cleanable.dirty.ratio"),
	inherited("min.compaction.lag.ms"),
	inherited("max.compaction.lag.ms"),
	inherited("flush.messages"),
	{
		Name: "log.flush.interval.ms", Type: Long, valid: atLeast(0), Dynamic: true,
		Doc: "Time after which the log is synced even if no producer waits for it; 0 syncs before each acknowledgement. Overrides log.flush.scheduler.interval.ms.",
	},
	{
		Name: "log.flush.scheduler.interval.ms", Type: Long, Default: maxLong, valid: atLeast(0),
		Doc: "Like log.flush.interval.ms, which overrides it.",
	},
	inherited("message.timestamp.type"),
	inherited("message.timestamp.before.max.ms"),
	inherited("message.timestamp.after.max.ms"),
	inherited("max.message.bytes"),
	inherited("max.decompressed.message.bytes"),
	inherited("compression.type"),
	inherited("compression.gzip.level"),
	inherited("compression.lz4.level"),
	inherited("compression.zstd.level"),
	inherited("file.delete.delay.ms"),
	inherited("preallocate"),
	inherited("local.retention.ms"),
	inherited("local.retention.bytes"),
	inherited("remote.copy.lag.ms"),
	inherited("remote.copy.lag.bytes"),
	{
		Name: "remote.log.manager.task.interval.ms", Type: Long, Default: "1000", valid: atLeast(1),
		Kafka: "30000", Why: "A check is cheap, and a broker's disk is freed sooner.",
		Doc: "Time between checks for segments to upload and objects to delete.",
	},
	{
		Name: "remote.log.manager.copier.thread.pool.size", Type: Int, Default: "10", valid: within{1, 256}, Dynamic: true, readOnce: true,
		Doc: "Maximum number of concurrent uploads.",
	},
	{
		Name: "remote.log.upload.interval.ms", Type: Long, Default: "900000", valid: atLeast(1),
		Doc: "Time after which a tiered partition's new records are uploaded, even if their segment is still open.",
	},
	{
		Name: "remote.log.delete.delay.ms", Type: Long, Default: "3600000", valid: atLeast(0),
		Doc: "How long an object stays in the store after its records have been deleted.",
	},
	{
		Name: DeleteInherited, Type: String, Dynamic: true, Scope: AllBrokers, folded: true,
		Doc: "Lets a cluster delete the objects from before a restore, a move or a copy. Set it to the value that quorate cluster health shows, once every other copy of the cluster is permanently gone.",
	},
	{
		Name: "remote.log.reader.threads", Type: Int, Default: "10", valid: within{1, 256}, Dynamic: true, readOnce: true,
		Doc: "Maximum number of concurrent downloads.",
	},
	{
		Name: "remote.log.reader.cache.bytes", Type: Long, Default: "134217728", valid: atLeast(16 << 20),
		Doc: "Memory for records that are read from the object store, for all consumers together.",
	},
	{
		Name: "log.max.open.files", Type: Int, Default: "0", valid: within{0, 10_000_000},
		Doc: "Maximum number of open partition files; 0: half of the open file limit (ulimit -n). In a burst, up to a sixteenth of them have a second descriptor.",
	},
	{
		Name: "producer.id.expiration.ms", Type: Int, wide: true, Default: "86400000", valid: atLeast(1), Dynamic: true,
		Doc: "How long an idle producer's sequence numbers are kept, so that its retries are not stored twice.",
	},
	{
		Name: "produce.check.records", Type: Boolean, Default: "true",
		Doc: "Whether every record is validated before it is stored, including compressed ones. Otherwise a broken producer can store records that consumers cannot read.",
	},

	{
		Name: "replica.lag.time.max.ms", Type: Long, Default: "10000", valid: atLeast(100),
		Kafka: "30000", Why: "A slow follower delays acks=all for less time.",
		Doc: "A follower that is behind for this long leaves the ISR.",
	},
	{
		Name: "replica.fetch.wait.max.ms", Type: Int, Default: "500", valid: within{1, 60_000},
		Doc: "How long a follower's fetch waits at the leader for new records.",
	},
	{
		Name: "replica.fetch.min.bytes", Type: Int, Default: "1", valid: atLeast(1),
		Doc: "Bytes that the leader waits for before it answers a follower's fetch, for up to replica.fetch.wait.max.ms.",
	},
	{
		Name: "replica.fetch.max.bytes", Type: Int, Default: "1048576", valid: atLeast(1),
		Doc: "Maximum bytes per partition in a response to a follower's fetch; a larger batch is sent whole.",
	},
	{
		Name: "replica.fetch.response.max.bytes", Type: Int, Default: "10485760", valid: atLeast(1),
		Doc: "Maximum size of a response to a follower's fetch; a larger batch is sent whole.",
	},
	{
		Name: "replica.high.watermark.checkpoint.interval.ms", Type: Long, Default: "5000", valid: atLeast(1),
		Doc: "Time between writes of the high watermarks to disk.",
	},
	{
		Name: "replica.selector.class", Type: String, valid: words{RackAwareSelector}, Dynamic: true,
		Doc: "Set it to have consumers read from an in-sync replica whose node/rack is their client.rack. Otherwise they read from the leader.",
	},
	inherited("unclean.leader.election.enable"),
	{
		Name: FeatureLevelDelay, Type: Long, Default: "3600000", valid: atLeast(-1), Dynamic: true,
		Doc: "How long this node must have run a new release before the feature level rises, which ends the time for a rollback. -1 holds the level until 'quorate cluster upgrade'.",
	},
	{
		Name: "auto.leader.rebalance.enable", Type: Boolean, Default: "true",
		Doc: "Whether leadership returns to a partition's preferred leader, its first replica, once it is back in sync.",
	},
	{
		Name: "leader.imbalance.check.interval.seconds", Type: Long, Default: "300", valid: atLeast(1),
		Doc: "Time between checks for partitions that are not led by their preferred leader.",
	},
	{
		Name: "leader.imbalance.per.broker.percentage", Type: Int, Default: "10", valid: atLeast(0), Inert: true,
		Doc: "Has no effect, as in Kafka: every check rebalances all eligible partitions.",
	},
	{
		Name: "leader.replication.throttled.rate", Type: Long, Default: maxLong, valid: atLeast(0), Dynamic: true,
		Doc: "Maximum number of bytes per second that this broker sends to followers of the partitions in leader.replication.throttled.replicas.",
	},
	{
		Name: "follower.replication.throttled.rate", Type: Long, Default: maxLong, valid: atLeast(0), Dynamic: true,
		Doc: "Maximum number of bytes per second that this broker fetches for the partitions in follower.replication.throttled.replicas.",
	},
	{
		Name: ReassignmentRate, Type: Long, Default: maxLong, valid: atLeast(1), Dynamic: true, Scope: AllBrokers,
		Doc: "Maximum number of bytes per second that each broker sends to, and fetches for, replicas that a reassignment adds. --throttle of quorate cluster rebalance and quorate broker drain sets it, and these commands remove it when they finish.",
	},
	{
		Name: Cordon, Type: List, valid: everyDirectory{}, Dynamic: true, Scope: OneBroker,
		Doc: "With *, the broker keeps its replicas but gets no new ones. quorate broker drain sets it.",
	},
	{
		Name: "replica.alter.log.dirs.io.max.bytes.per.second", Type: Long, Default: maxLong, valid: atLeast(0), Dynamic: true, Inert: true,
		Doc: "Has no effect: a broker has one log directory, so replicas do not move between directories.",
	},

	{
		Name: Replication, Type: String, Default: "isr", valid: mechanism{}, folded: true, Dynamic: true,
		Doc: "What replicates topics that do not say: in-sync replicas (isr), or the consensus backend of that name.",
	},
	{
		Name: "wal.sync", Type: String, Default: "always", valid: words{"always", "interval", "os"}, Dynamic: true,
		Doc: "When a record may be acknowledged: after it is synced to disk (always), immediately with a periodic sync (interval), or immediately with syncing left to the operating system (os). Topics override it with durability.sync.",
	},
	{
		Name: "wal.sync.interval.ms", Type: Long, Default: "100", valid: within{1, 60_000},
		Doc: "With wal.sync interval: maximum time before records are synced to disk.",
	},
	{
		Name: "wal.sync.interval.bytes", Type: Long, Default: "16777216", valid: atLeast(1),
		Doc: "With wal.sync interval: number of unsynced bytes that triggers an earlier sync.",
	},
	{
		Name: "wal.dir", Type: String,
		Doc: "Directory of the commit log, on a disk of its own if the data disk is slow; empty: wal in node/data_dir.",
	},
	{
		Name: "wal.segment.bytes", Type: Long, Default: "268435456", valid: within{1 << 20, 2 << 30},
		Doc: "Size of the commit log's largest files.",
	},
	{
		Name: "wal.size.bytes", Type: Long, Default: "1073741824", valid: atLeast(2 << 20),
		Doc: "Size that the commit log grows to under load. It bounds what is replayed after a crash, and holds at least two files.",
	},
	{
		Name: DiskFloor, Type: Long, Default: "-1", valid: atLeast(-1), Dynamic: true,
		Doc: "Free disk space below which the node refuses records; -1: a tenth of the space that its partitions have or could get, from 64 MiB to 2 GiB; 0: none, and a full disk stops the node.",
	},
	{
		Name: DiskLimit, Type: Long, Default: "0", valid: atLeast(0), Dynamic: true,
		Doc: "Size that the data directory must stay within, for a volume whose file system does not show its limit; the node treats it like the size of its disk. 0: none.",
	},
	{
		Name: "log.page.cache.management.enable", Type: Boolean, Default: "true",
		Doc: "Whether partitions are written back in small steps, and kept out of the page cache during a burst. Otherwise the kernel alone decides. Durability is the same either way.",
	},
	{
		Name: "log.scrub.interval.ms", Type: Long, Default: "86400000", valid: atLeast(0), Dynamic: true,
		Doc: "Time from the start of one pass of the scrubber, which reads all records from the disk, to the next; 0: no scrubber.",
	},
	{
		Name: "log.scrub.bytes.per.second", Type: Long, Default: "8388608", valid: atLeast(0), Dynamic: true,
		Doc: "Maximum number of bytes that the scrubber reads per second; 0: no limit.",
	},
	{
		Name: "log.burst.cache.bytes", Type: Long, Default: "268435456", valid: atLeast(0),
		Doc: "Size of the pool for bursts; at most a quarter of the memory limit is used. While the node writes more than this in five seconds, busy partitions bypass the page cache, and their newest records are sent from the pool. A partition keeps using the page cache if its consumers are absent or further behind. 0 disables this.",
	},

	{
		Name: "offsets.topic.num.partitions", Type: Int, Default: "50", valid: within{1, 1000},
		Doc: "Partitions of __consumer_offsets; fixed once the topic exists.",
	},
	{
		Name: OffsetsFactor, Type: Short, Default: "3", Unset: "0", valid: within{1, 1000},
		Kafka: "3", Why: "The number of nodes, at most 3: a single node needs no other value.",
		Doc: "Replicas of __consumer_offsets; 0: it grows with the cluster, up to 3.",
	},
	{
		Name: "offsets.retention.minutes", Type: Int, wide: true, Default: "10080", valid: atLeast(1),
		Doc: "How long the offsets of an empty group are kept.",
	},
	{
		Name: "offsets.retention.check.interval.ms", Type: Long, Default: "600000", valid: atLeast(1),
		Doc: "Time between checks for offsets to delete.",
	},
	{
		Name: "offset.metadata.max.bytes", Type: Int, Default: "4096", valid: within{0, 32_767},
		Doc: "Maximum size of the metadata that a consumer may store with an offset.",
	},
	{
		Name: "group.initial.rebalance.delay.ms", Type: Int, Default: "3000", valid: within{0, 600_000},
		Doc: "How long an empty group waits for more members before its first rebalance.",
	},
	{
		Name: "group.min.session.timeout.ms", Type: Int, wide: true, Default: "6000", valid: atLeast(1),
		Doc: "Shortest session timeout that a member may ask for.",
	},
	{
		Name: "group.max.session.timeout.ms", Type: Int, wide: true, Default: "1800000", valid: atLeast(1),
		Doc: "Longest session timeout that a member may ask for.",
	},
	{
		Name: "group.max.size", Type: Int, Default: "10000", valid: atLeast(1),
		Kafka: "2147483647", Why: "Bounds the memory of one group.",
		Doc: "Maximum number of members of a group.",
	},
	{
		Name: "group.consumer.session.timeout.ms", Type: Int, Default: "45000", valid: atLeast(1),
		Doc: "How long a consumer with group.protocol=consumer may be silent before it is removed from its group.",
	},
	{
		Name: "group.consumer.heartbeat.interval.ms", Type: Int, Default: "5000", valid: atLeast(1),
		Doc: "How often these consumers send heartbeats and learn of new partitions.",
	},
	{
		Name: "group.consumer.max.size", Type: Int, Default: "10000", valid: atLeast(1),
		Kafka: "2147483647", Why: "Bounds the memory of one group.",
		Doc: "Maximum number of members of a group with such consumers.",
	},
	{
		Name: "group.consumer.assignors", Type: List, Default: "uniform,range", valid: listOf{"uniform", "range"},
		Doc: "Assignors that the broker may use for these consumers; the first is the default.",
	},
	{
		Name: "group.consumer.migration.policy", Type: String, Default: "bidirectional", valid: words{"bidirectional", "upgrade", "downgrade", "disabled"}, folded: true,
		Doc: "Whether a group may change between group.protocol=classic and consumer while it has members.",
	},
	lowest("consumer.session.timeout.ms", "45000"),
	highest("consumer.session.timeout.ms", "60000"),
	lowest("consumer.heartbeat.interval.ms", "5000"),
	highest("consumer.heartbeat.interval.ms", "15000"),

	{
		Name: "group.share.session.timeout.ms", Type: Int, Default: "45000", valid: atLeast(1),
		Doc: "How long a member of a share group may be silent before it is removed.",
	},
	{
		Name: "group.share.heartbeat.interval.ms", Type: Int, Default: "5000", valid: atLeast(1),
		Doc: "How often the members of a share group send heartbeats and learn of new partitions.",
	},
	{
		Name: "group.share.record.lock.duration.ms", Type: Int, Default: "30000", valid: within{1000, 3_600_000},
		Doc: "How long a member of a share group has to acknowledge a record before it is delivered again.",
	},
	{
		Name: "group.share.delivery.count.limit", Type: Int, Default: "5", valid: within{2, 25},
		Doc: "How often a record is delivered to a share group before it is archived.",
	},
	{
		Name: "group.share.partition.max.record.locks", Type: Int, Default: "2000", valid: within{100, 10_000},
		Doc: "How far a share group may get ahead of its oldest unfinished record in a partition.",
	},
	{
		Name: "group.share.max.size", Type: Int, Default: "200", valid: within{1, 1000},
		Doc: "Maximum number of members of a share group.",
	},
	{
		Name: "group.share.max.share.sessions", Type: Int, Default: "2000", valid: atLeast(1),
		Doc: "Maximum number of members of share groups that fetch from one broker.",
	},
	{
		Name: DeadLetterPrefix, Type: String, Default: "dlq.", Dynamic: true,
		Doc: "What the name of a dead-letter topic must begin with. To allow any name, set it to an empty value at run time.",
	},
	{
		Name: DeadLetterCreate, Type: Boolean, Default: "false", Dynamic: true,
		Doc: "Whether a share group's missing dead-letter topic is created for its first dead letter.",
	},
	lowest("share.session.timeout.ms", "45000"),
	highest("share.session.timeout.ms", "60000"),
	lowest("share.heartbeat.interval.ms", "5000"),
	highest("share.heartbeat.interval.ms", "15000"),
	lowest("share.record.lock.duration.ms", "15000"),
	highest("share.record.lock.duration.ms", "60000"),
	lowest("share.delivery.count.limit", "2"),
	highest("share.delivery.count.limit", "10"),
	lowest("share.partition.max.record.locks", "100"),
	highest("share.partition.max.record.locks", "4000"),

	{
		Name: "transaction.state.log.num.partitions", Type: Int, Default: "50", valid: within{1, 1000},
		Doc: "Partitions of __transaction_state; fixed once the topic exists.",
	},
	{
		Name: TransactionsFactor, Type: Short, Default: "3", Unset: "0", valid: within{1, 1000},
		Kafka: "3", Why: "The number of nodes, at most 3: a single node needs no other value.",
		Doc: "Replicas of __transaction_state; 0: it grows with the cluster, up to 3.",
	},
	{
		Name: TransactionsMinISR, Type: Int, Default: "2", Unset: "0", valid: within{1, 1000},
		Kafka: "2", Why: "Chosen to match transaction.state.log.replication.factor.",
		Doc: "min.insync.replicas of __transaction_state; 0: 2 if it has 3 replicas or more, else 1.",
	},
	{
		Name: "transaction.state.log.segment.bytes", Type: Int, Default: "104857600", valid: atLeast(1 << 20),
		Doc: "Size of the segments of __transaction_state.",
	},
	{
		Name: "transaction.max.timeout.ms", Type: Int, Default: "900000", valid: atLeast(1),
		Doc: "Longest transaction.timeout.ms that a producer may ask for. A transaction that is open for longer than its timeout is aborted.",
	},
	{
		Name: "transactional.id.expiration.ms", Type: Int, wide: true, Default: "604800000", valid: atLeast(1),
		Doc: "How long an idle transactional id is kept.",
	},
	{
		Name: "transaction.forgotten.check.interval.ms", Type: Int, Default: "4000", valid: atLeast(100),
		Doc: "How often a leader looks for open transactions that no coordinator knows. It aborts one within two intervals.",
	},

	{
		Name: "socket.request.max.bytes", Type: Int, Default: "104857600", valid: within{1 << 20, 1 << 30},
		Doc: "Maximum size of a request.",
	},
	{
		Name: "queued.max.request.bytes", Type: Long, Default: "67108864", valid: or{atLeast(16 << 20), "-1"},
		Kafka: "-1", Why: "Kafka has no limit, and can run out of memory.",
		Doc: "Memory for requests in progress and for fetch responses. When it is used up, sockets are not read. Requests and responses above 1 MiB each get a separate budget of half this size. -1, Kafka's default, stands for 67108864.",
	},
	{
		Name: "max.connections", Type: Int, wide: true, Default: "10000", valid: atLeast(0), Dynamic: true,
		Kafka: "2147483647", Why: "Bounds memory, and leaves file descriptors for partitions.",
		Doc: "Maximum number of open client connections, capped at what ulimit -n leaves after log.max.open.files and a reserve; 0: use that cap.",
	},
	{
		Name: "max.connections.per.ip", Type: Int, wide: true, Default: "0", valid: atLeast(0), Dynamic: true,
		Kafka: "2147483647", Why: "0 means no limit, as for the other limits. In Kafka it means no connections.",
		Doc: "Maximum number of open client connections from one address; 0: no limit.",
	},
	{
		Name: "max.connection.creation.rate", Type: Int, wide: true, Default: "0", valid: atLeast(0), Dynamic: true,
		Kafka: "2147483647", Why: "0 means no limit.",
		Doc: "Maximum number of client connections that are accepted per second; others wait; 0: no limit.",
	},
	{
		Name: "max.connection.creation.rate.per.ip", Type: Int, wide: true, Default: "0", valid: atLeast(0), Dynamic: true,
		Doc: "Maximum number of client connections from one address per second; others are closed immediately; 0: no limit.",
	},
	{
		Name: "connections.max.idle.ms", Type: Long, Default: "600000", valid: or{atLeast(1000), "-1"},
		Doc: "A client connection without requests is closed after this time; -1: never.",
	},
	{
		Name: "max.incremental.fetch.session.cache.slots", Type: Int, Default: "1000", valid: within{0, 100_000},
		Doc: "Maximum number of consumers whose fetch sessions are kept, so that they send and receive only what changes; 0: none.",
	},
	{
		Name: "fetch.max.bytes", Type: Int, Default: "57671680", valid: within{1024, 1 << 30},
		Doc: "Maximum size of a response to a fetch, whatever the client asks for.",
	},

	{
		Name: "broker.session.timeout.ms", Type: Int, wide: true, Default: "1500", valid: atLeast(100),
		Kafka: "9000", Why: "The partitions of a dead broker have a new leader within two seconds. A broker that pauses for longer is fenced.",
		Doc: "A broker that sends no heartbeat for this long is fenced; sooner if its port refuses connections.",
	},
	{
		Name: "broker.heartbeat.interval.ms", Type: Int, wide: true, Default: "150", valid: atLeast(10),
		Kafka: "2000", Why: "Chosen to match broker.session.timeout.ms.",
		Doc: "Time between a broker's heartbeats to the controller.",
	},
	{
		Name: "broker.stall.timeout.ms", Type: Int, Default: "5000", valid: atLeast(500),
		Doc: "A broker whose disk or other work is stalled for this long gives up its leaderships, if other brokers do better.",
	},

	{
		Name: Authorizer, Type: Boolean, Default: "false",
		Doc: "Whether ACLs are enforced. Replaces Kafka's authorizer.class.name.",
	},
	{
		Name: SuperUsers, Type: String,
		Doc: "Principals that may do everything, separated by semicolons: User:admin;User:CN=operator.",
	},
	{
		Name: AllowIfNoACL, Type: Boolean, Default: "false",
		Doc: "Whether every client may use a resource that has no ACL.",
	},
	{
		Name: "connections.max.reauth.ms", Type: Long, Default: "0", valid: atLeast(0),
		Doc: "Time after which a SASL client must authenticate again; 0: only when its token expires.",
	},
	{
		Name: "connection.failed.authentication.delay.ms", Type: Int, Default: "100", valid: within{0, 5000},
		Doc: "How long the response to a failed authentication is held back.",
	},
	{
		Name: MappingRules, Type: String, Default: "DEFAULT",
		Doc: "How the subject of a client certificate becomes a user: a list of RULE:pattern/replacement/ with an optional L or U for the case, and DEFAULT for the subject itself.",
	},
	{
		Name: "sasl.oauthbearer.jwks.endpoint.url", Type: String,
		Doc: "File or https URL of the keys that sign OAuth tokens.",
	},
	{
		Name: "sasl.oauthbearer.jwks.endpoint.refresh.ms", Type: Long, Default: "3600000", valid: atLeast(1000),
		Doc: "Age at which these keys are reloaded.",
	},
	{
		Name: TokenIssuer, Type: String,
		Doc: "The iss claim that tokens must have.",
	},
	{
		Name: TokenAudience, Type: List,
		Doc: "A token must name one of these in its aud claim.",
	},
	{
		Name: AnyIssuer, Type: Boolean, Default: "false",
		Doc: "Allows tokens of any issuer if none is expected.",
	},
	{
		Name: NoAudience, Type: Boolean, Default: "false",
		Doc: "Allows tokens without an aud claim if no audience is expected. Unlike in Kafka, a token that names an audience is then refused.",
	},
	{
		Name: "sasl.oauthbearer.sub.claim.name", Type: String, Default: "sub",
		Doc: "The claim that names the user.",
	},
	{
		Name: "sasl.oauthbearer.scope.claim.name", Type: String, Default: "scope", Inert: true,
		Doc: "Has no effect, as with Kafka's standard authorizer: ACLs depend only on the user.",
	},
	{
		Name: "sasl.oauthbearer.clock.skew.seconds", Type: Int, Default: "30", valid: atLeast(0),
		Doc: "Allowed clock skew for a token's timestamps.",
	},

	// Settings that describe Quorate to tools that query it by Kafka's names.
	{
		Name: "node.id", Type: Int, Key: "node/id",
		Doc: "Id of this node.",
	},
	{
		Name: "broker.id", Type: Int, Key: "node/id",
		Doc: "Id of this node.",
	},
	{
		Name: "broker.rack", Type: String, Key: "node/rack",
		Doc: "Rack of this node. Replicas of a partition are spread over racks.",
	},
	{
		Name: "log.dirs", Type: List, Key: "node/data_dir",
		Doc: "This node's only data directory.",
	},
	{
		Name: "log.dir", Type: String, Key: "node/data_dir",
		Doc: "Another name for log.dirs.",
	},
	{
		Name: "listeners", Type: List, Key: "listeners",
		Doc: "Addresses that clients can connect to.",
	},
	{
		Name: "advertised.listeners", Type: List, Key: "listeners",
		Doc: "Addresses that clients are told to connect to.",
	},
	{
		Name: "admin.listener", Type: String, Key: "admin/bind",
		Doc: "Address of the node's admin listener. quorate consensus status finds the nodes through it.",
	},
	{
		Name: "process.roles", Type: List, Default: "broker,controller", valid: only{"broker,controller", "every node is both"},
		Doc: "Every node is a broker and may become the controller.",
	},
	{
		Name: "log.cleaner.enable", Type: Boolean, Default: "true", valid: only{"true", "compacted topics need it"},
		Doc: "Whether logs are compacted. Those with cleanup.policy compact always are.",
	},
	{
		Name: "controlled.shutdown.enable", Type: Boolean, Default: "true", valid: noEffect{},
		Doc: "Has no effect: a broker always transfers partition leadership before it stops.",
	},
	{
		Name: RemoteStorageSystem, Type: Boolean, Default: "false", valid: only{"false", "set tiering/url instead"},
		Doc: "Whether the broker has an object store. Setting it has no effect: a broker reports true if tiering/url is set.",
	},
	{
		Name: "group.coordinator.rebalance.protocols", Type: List, Default: "classic,consumer", valid: noEffect{listOf{"classic", "consumer", "share", "streams"}},
		Kafka: "classic,consumer,streams", Why: "There are no streams groups.",
		Doc: "Has no effect: classic, consumer and share groups are always served.",
	},
}, ignoredAtRunTime, ignoredAtStartup)

// inherited returns the broker setting that provides a topic setting's default: the same table entry under the broker's
// name.
func inherited(topic string) Setting {
	for _, s := range Topics {
		if s.Name == topic {
			s.Name, s.Inherits = s.Inherits[0].Name, nil
			return s
		}
	}
	panic("settings: topics have no " + topic)
}

// derived is like inherited, but the broker chooses the default.
func derived(topic, how string) Setting {
	s := inherited(topic)
	s.Unset, s.Doc = "0", s.Doc+" "+how
	s.Kafka, s.Why = "1", "A record that was acknowledged with acks=all is on at least two disks."
	return s
}
