package compare

import (
	"regexp"
	"slices"
)

// Measure is one figure that backends are compared by.
type Measure struct {
	Key    string
	Topic  string // the question that it helps to answer
	Label  string
	Unit   string
	Higher bool // more is better
	// Better says what the backend with the better value does, or for records what to choose it for.
	Better string

	// least is the smallest difference that counts, for figures that can be zero or infinite and so have no ratio.
	least float64
	// limit is how long a run waited before it noted "never"; see Result.limited.
	limit float64
}

// The questions, in the order in which they are answered.
const (
	records    = "Which one for my records?"
	commits    = "How fast do metadata changes commit?"
	outages    = "How long am I down when something dies?"
	partial    = "What if only some links fail?"
	halfBroken = "What does a client see if a node is half broken?"
	cost       = "What does it cost?"
	bytes      = "How fast do bytes go through it?"
	scale      = "Does it scale?"
)

// Questions are the short names of the questions, as --only takes them.
var Questions = map[string]string{
	"records": records, "commits": commits, "outages": outages, "partial": partial, "half-broken": halfBroken, "cost": cost, "bytes": bytes, "scale": scale,
}

// onTopics reports whether a question is answered on topics, and so has a last column for in-sync replicas.
func onTopics(question string) bool { return question == records || question == halfBroken }

// usageKey matches the keys of the measures that come from usageOf.
var usageKey = regexp.MustCompile(`^(cpu_|idle_|memory_|written)`)

// isOutage reports whether a measure is a time without acknowledgements.
func (m Measure) isOutage() bool { return m.Topic == outages || m.Topic == records && m.Unit == "s" }

// Measures lists every measure. A run need not have all of them.
var Measures = slices.Concat([]Measure{
	{Key: "records_mb", Topic: records, Label: "throughput", Unit: "MB/s", Higher: true, Better: "throughput"},
	{Key: "records_p50", Topic: records, Label: "producer to consumer, median", Unit: "ms", Better: "latency"},
	{Key: "records_p99", Topic: records, Label: "producer to consumer, 99th percentile", Unit: "ms", Better: "tail latency"},
	{Key: "cpu_record", Topic: records, Label: "CPU per record, plugins included", Unit: "µs", Better: "less CPU"},
	{Key: "written_record", Topic: records, Label: "written to three disks per record", Unit: "KB", Better: "fewer bytes written"},
	{Key: "records_kill", Topic: records, Label: "outage: kill -9 of the leader", Unit: "s", Better: "a short wait after a leader dies"},
	{Key: "records_freeze", Topic: records, Label: "outage: a follower freezes for 2 s", Unit: "s", Better: "a short wait when a follower freezes"},
	{Key: "records_slow", Topic: records, Label: "outage: a follower's syncs take 200 ms", Unit: "s", Better: "a short wait when a follower's disk is slow"},

	{Key: "commit_p50", Topic: commits, Label: "commit, one in flight, median", Unit: "ms", Better: "commits a single change faster"},
	{Key: "commit_p99", Topic: commits, Label: "commit, one in flight, 99th percentile", Unit: "ms", Better: "has a lower tail latency"},
	{Key: "single_rate", Topic: commits, Label: "commits, one in flight", Unit: "/s", Higher: true, Better: "commits consecutive changes faster"},
	{Key: "busy_p50", Topic: commits, Label: "commit, 256 in flight, median", Unit: "ms", Better: "commits faster under load"},
	{Key: "busy_p99", Topic: commits, Label: "commit, 256 in flight, 99th percentile", Unit: "ms", Better: "has a lower tail latency under load"},
	{Key: "commit_rate", Topic: commits, Label: "commits, 256 in flight", Unit: "/s", Higher: true, Better: "commits more changes per second"},
	{Key: "topics", Topic: commits, Label: "topics created", Unit: "/s", Higher: true, Better: "creates topics faster"},
	{Key: "hop_p50", Topic: commits, Label: "to the backend and back, without consensus", Unit: "ms", Better: "is reached faster by the broker"},

	{Key: "outage_stop", Topic: outages, Label: "graceful stop of the leader", Unit: "s", Better: "hands over leadership faster"},
	{Key: "outage_plugin", Topic: outages, Label: "kill -9 of the controller's backend: metadata", Unit: "s", Better: "replaces a killed controller faster"},
	{Key: "outage_plugin_records", Topic: outages, Label: "kill -9 of the controller's backend: records", Unit: "s", Better: "resumes producing sooner after a backend is killed"},
	{Key: "outage_kill", Topic: outages, Label: "kill -9 of the leader", Unit: "s", Better: "replaces a killed leader faster"},
	{Key: "outage_pause", Topic: outages, Label: "the leader freezes", Unit: "s", Better: "replaces a frozen leader faster"},
	{Key: "outage_cut", Topic: outages, Label: "the leader is cut off", Unit: "s", Better: "replaces an unreachable leader faster"},
}, partialMeasures(), halfBrokenMeasures(), []Measure{
	{Key: "cpu_node", Topic: cost, Label: "CPU per million records, total", Unit: "s", Better: "costs the cluster less CPU per million records"},
	{Key: "cpu_broker", Topic: cost, Label: "CPU per million records, brokers", Unit: "s", Better: "costs the brokers less CPU"},
	{Key: "cpu_backend", Topic: cost, Label: "CPU per million records, backend", Unit: "s", Better: "uses less CPU per million records"},
	{Key: "idle_node", Topic: cost, Label: "CPU at idle, total", Unit: "% of a core", Better: "costs an idle cluster less CPU"},
	{Key: "idle_broker", Topic: cost, Label: "CPU at idle, three brokers", Unit: "% of a core", Better: "costs idle brokers less CPU"},
	{Key: "idle_backend", Topic: cost, Label: "CPU at idle, three backends", Unit: "% of a core", Better: "uses less CPU at idle"},
	{Key: "memory_node", Topic: cost, Label: "memory of a node, total", Unit: "MB", Better: "uses less memory per node"},
	{Key: "memory_broker", Topic: cost, Label: "memory of a node, broker", Unit: "MB", Better: "uses less memory per broker"},
	{Key: "memory_backend", Topic: cost, Label: "memory of a node, backend", Unit: "MB", Better: "uses less memory"},
	{Key: "written", Topic: cost, Label: "written to three disks per committed byte", Unit: "B", Better: "writes less per committed byte"},
	{Key: "syncs", Topic: cost, Label: "the leader's syncs per 100 commits", Unit: "", Better: "syncs its disk less often"},

	{Key: "mb_1k", Topic: bytes, Label: "proposals of 1 KB", Unit: "MB/s", Higher: true, Better: "carries more bytes in small proposals"},
	{Key: "latency_1k", Topic: bytes, Label: "commit of 1 KB, one in flight, median", Unit: "ms", Better: "commits a small proposal faster"},
	{Key: "cpu_gb_1k", Topic: bytes, Label: "CPU per GB in proposals of 1 KB", Unit: "s", Better: "uses less CPU per GB of small proposals"},
	{Key: "mb_16k", Topic: bytes, Label: "proposals of 16 KB", Unit: "MB/s", Higher: true, Better: "carries more bytes in large proposals"},
	{Key: "latency_16k", Topic: bytes, Label: "commit of 16 KB, one in flight, median", Unit: "ms", Better: "commits a large proposal faster"},
	{Key: "cpu_gb_16k", Topic: bytes, Label: "CPU per GB in proposals of 16 KB", Unit: "s", Better: "uses less CPU per GB of large proposals"},

	{Key: "start_1000", Topic: scale, Label: "restart with 1 000 partitions", Unit: "s", Better: "restarts faster with 1 000 partitions"},
	{Key: "memory_1000", Topic: scale, Label: "memory of a node with 1 000 partitions", Unit: "MB", Better: "uses less memory with 1 000 partitions"},
	{Key: "start_10000", Topic: scale, Label: "restart with 10 000 partitions", Unit: "s", Better: "restarts faster with 10 000 partitions"},
	{Key: "memory_10000", Topic: scale, Label: "memory of a node with 10 000 partitions", Unit: "MB", Better: "uses less memory with 10 000 partitions"},
	{Key: "snapshot_10000", Topic: scale, Label: "snapshot of 10 000 partitions", Unit: "s", Better: "takes snapshots faster"},
})
