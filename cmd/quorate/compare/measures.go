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
	// Name heads the measure's row in the answer, and follows "the" in sentences. A measure without one is not compared.
	Name string
	// Better follows "choose it for" in the recommendation.
	Better string

	// absolute marks a measure whose differences are given in Unit, and not as shares. Outages are: one of 8 ms and one of
	// 80 ms differ tenfold, and no client notices either.
	absolute bool
	// least is the smallest difference of an absolute measure that is a reason to choose.
	least float64
	// step is the resolution of an absolute measure, such as the interval at which the load retries.
	step float64
	// limit is how long a run waited before it noted "never"; see Result.limited.
	limit float64
}

// The questions, in the order in which they are answered.
const (
	records    = "Which one for my records?"
	byLoad     = "How does latency grow with the load?"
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
func onTopics(question string) bool {
	return question == records || question == byLoad || question == halfBroken
}

// usageKey matches the keys of the measures that come from usageOf.
var usageKey = regexp.MustCompile(`^(cpu_|idle_|memory_|written)`)

// isOutage reports whether a measure is a time without acknowledgements.
func (m Measure) isOutage() bool { return m.Topic == outages || m.Topic == records && m.Unit == "s" }

// retry is the time, in seconds, after which the load sends a failed write again.
const retry = 0.05

// Measures lists every measure. A run need not have all of them.
var Measures = slices.Concat([]Measure{
	{Key: "records_mb", Topic: records, Label: "throughput", Unit: "MB/s", Higher: true, Name: "throughput", Better: "higher throughput"},
	{Key: "records_p50", Topic: records, Label: "producer to consumer, median", Unit: "ms", Name: "median latency", Better: "lower latency"},
	{Key: "records_p99", Topic: records, Label: "producer to consumer, 99th percentile", Unit: "ms", Name: "99th percentile of latency", Better: "lower tail latency"},
	{Key: "cpu_record", Topic: records, Label: "CPU per record, plugins included", Unit: "µs", Name: "CPU per record", Better: "less CPU per record"},
	{Key: "written_record", Topic: records, Label: "written to three disks per record", Unit: "KB", Name: "bytes written per record", Better: "fewer bytes written per record"},
	{Key: "records_kill", Topic: records, Label: "outage: kill -9 of a partition's leader", Unit: "s", Name: "outage after a killed leader", Better: "replacing a killed leader sooner", absolute: true, least: retry, step: retry},
	{Key: "records_freeze", Topic: records, Label: "outage: a follower freezes for 2 s", Unit: "s", Name: "outage with a frozen follower", Better: "riding out a frozen follower", absolute: true, least: retry},
	{Key: "records_slow", Topic: records, Label: "outage: a follower's syncs take 200 ms", Unit: "s", Name: "outage with a follower's slow disk", Better: "riding out a follower's slow disk", absolute: true, least: retry},

	{Key: "commit_p50", Topic: commits, Label: "commit, one in flight, median", Unit: "ms", Name: "metadata commit latency", Better: "faster commits"},
	{Key: "commit_p99", Topic: commits, Label: "commit, one in flight, 99th percentile", Unit: "ms"},
	{Key: "single_rate", Topic: commits, Label: "commits, one in flight", Unit: "/s", Higher: true},
	{Key: "busy_p50", Topic: commits, Label: "commit, 256 in flight, median", Unit: "ms"},
	{Key: "busy_p99", Topic: commits, Label: "commit, 256 in flight, 99th percentile", Unit: "ms"},
	{Key: "commit_rate", Topic: commits, Label: "commits, 256 in flight", Unit: "/s", Higher: true, Name: "metadata commits per second", Better: "more commits per second"},
	{Key: "topics", Topic: commits, Label: "topics created", Unit: "/s", Higher: true, Name: "topics created per second", Better: "faster topic creation"},
	{Key: "hop_p50", Topic: commits, Label: "to the backend and back, without consensus", Unit: "ms", Name: "round trip to the backend", Better: "a shorter round trip to the backend"},

	{Key: "outage_stop", Topic: outages, Label: "graceful stop of the controller", Unit: "s", Name: "outage after a stopped controller", Better: "a faster handover", absolute: true, least: retry, step: retry},
	{Key: "outage_plugin", Topic: outages, Label: "kill -9 of the controller's backend: metadata", Unit: "s", Name: "metadata outage after a killed plugin", Better: "recovering sooner from a killed plugin", absolute: true, least: retry, step: retry},
	{Key: "outage_plugin_records", Topic: outages, Label: "kill -9 of the controller's backend: records", Unit: "s", Name: "record outage after a killed plugin", Better: "riding out a killed plugin", absolute: true, least: retry, step: retry},
	{Key: "outage_kill", Topic: outages, Label: "kill -9 of the controller", Unit: "s", Name: "outage after a killed controller", Better: "replacing a killed controller sooner", absolute: true, least: retry, step: retry},
	{Key: "outage_pause", Topic: outages, Label: "the controller freezes", Unit: "s", Name: "outage with a frozen controller", Better: "replacing a frozen controller sooner", absolute: true, least: retry, step: retry},
	{Key: "outage_cut", Topic: outages, Label: "the controller is cut off", Unit: "s", Name: "outage with an isolated controller", Better: "replacing an isolated controller sooner", absolute: true, least: retry, step: retry},
}, partialMeasures(), halfBrokenMeasures(), []Measure{
	{Key: "cpu_node", Topic: cost, Label: "CPU per million records, total", Unit: "s", Name: "CPU under load", Better: "less CPU under load"},
	{Key: "cpu_broker", Topic: cost, Label: "CPU per million records, brokers", Unit: "s"},
	{Key: "cpu_backend", Topic: cost, Label: "CPU per million records, backend", Unit: "s"},
	{Key: "idle_node", Topic: cost, Label: "CPU at idle, total", Unit: "% of a core", Name: "CPU at idle", Better: "less CPU at idle"},
	{Key: "idle_broker", Topic: cost, Label: "CPU at idle, three brokers", Unit: "% of a core"},
	{Key: "idle_backend", Topic: cost, Label: "CPU at idle, three backends", Unit: "% of a core"},
	{Key: "memory_node", Topic: cost, Label: "memory of a node, total", Unit: "MB", Name: "memory per node", Better: "less memory"},
	{Key: "memory_broker", Topic: cost, Label: "memory of a node, broker", Unit: "MB"},
	{Key: "memory_backend", Topic: cost, Label: "memory of a node, backend", Unit: "MB"},
	{Key: "written", Topic: cost, Label: "written to three disks per committed byte", Unit: "B", Name: "bytes written per committed byte", Better: "fewer bytes written"},
	{Key: "syncs", Topic: cost, Label: "the leader's syncs per 100 commits", Unit: ""},

	{Key: "mb_1k", Topic: bytes, Label: "proposals of 1 KB", Unit: "MB/s", Higher: true, Name: "throughput of 1 KB proposals", Better: "higher throughput of small proposals"},
	{Key: "latency_1k", Topic: bytes, Label: "commit of 1 KB, one in flight, median", Unit: "ms"},
	{Key: "cpu_gb_1k", Topic: bytes, Label: "CPU per GB in proposals of 1 KB", Unit: "s"},
	{Key: "mb_16k", Topic: bytes, Label: "proposals of 16 KB", Unit: "MB/s", Higher: true, Name: "throughput of 16 KB proposals", Better: "higher throughput of large proposals"},
	{Key: "latency_16k", Topic: bytes, Label: "commit of 16 KB, one in flight, median", Unit: "ms"},
	{Key: "cpu_gb_16k", Topic: bytes, Label: "CPU per GB in proposals of 16 KB", Unit: "s", Name: "CPU per GB of 16 KB proposals", Better: "less CPU for large proposals"},

	{Key: "start_1000", Topic: scale, Label: "restart with 1 000 partitions", Unit: "s"},
	{Key: "memory_1000", Topic: scale, Label: "memory of a node with 1 000 partitions", Unit: "MB"},
	{Key: "start_10000", Topic: scale, Label: "restart with 10 000 partitions", Unit: "s", Name: "restart time with 10 000 partitions", Better: "faster restarts"},
	{Key: "memory_10000", Topic: scale, Label: "memory of a node with 10 000 partitions", Unit: "MB", Name: "memory with 10 000 partitions", Better: "less memory with many partitions"},
	{Key: "snapshot_10000", Topic: scale, Label: "snapshot of 10 000 partitions", Unit: "s", Name: "snapshot time with 10 000 partitions", Better: "faster snapshots"},
})
