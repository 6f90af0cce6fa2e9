package configs

import (
	"maps"
	"time"
)

// Default returns the default of every key.
func Default() Config {
	return Config{
		Node:      Node{ID: 1, DataDir: "data"},
		Listeners: []Listener{{Name: "clients", Bind: "127.0.0.1:9092", TLS: ListenerTLS{ClientAuth: "none"}}},
		Cluster:   Cluster{ID: "quorate"},
		Consensus: Consensus{
			Backend: "etcd-raft",
			Role:    "auto",
			Timing:  Timing{Heartbeat: 50 * time.Millisecond, ElectionTimeout: 500 * time.Millisecond},
			Log:     ConsensusLog{SnapshotEntries: 10_000, RetainEntries: 2_000},
			Topics:  Topics{CheckpointBytes: 32 << 20, CheckpointInterval: 5 * time.Second, MaxLagTime: 30 * time.Second, MaxLagBytes: 1 << 30},
			Supervision: Supervision{
				StartTimeout:   10 * time.Second,
				HealthInterval: 500 * time.Millisecond,
				HangAfter:      3 * time.Second,
				StopGrace:      5 * time.Second,
				BackoffMin:     100 * time.Millisecond,
				BackoffMax:     30 * time.Second,
				CrashLimit:     5,
			},
		},
		Admin: Admin{Bind: "127.0.0.1:9644", Auth: "auto", TLS: ListenerTLS{ClientAuth: "none"}, Console: Console{Mode: "on", Anonymous: "auto"}, Metrics: Metrics{MaxTopics: 1000}},
		Kafka: Kafka{},
		Log:   Log{Level: "info", Format: "auto"},
	}
}

// Dev returns what `quorate serve --dev` runs: a single node for one developer, on
// loopback, with its data under ./data.
func Dev() Config {
	c := forDevelopment(Default())
	c.resolve()
	return c
}

// forDevelopment adapts defaults to a development node, whose first group or transaction should not have to wait.
func forDevelopment(c Config) Config {
	c.Node.AllowUnsynced = true // the working directory may be a virtual machine's shared folder
	maps.Copy(c.Kafka, Kafka{
		"group.initial.rebalance.delay.ms": "0",
		// The first request waits while the logs of these partitions are created.
		"offsets.topic.num.partitions":         "1",
		"transaction.state.log.num.partitions": "1",
		// A member learns of a new topic, or of another member, only from its next heartbeat.
		"group.consumer.heartbeat.interval.ms":     "200",
		"group.consumer.min.heartbeat.interval.ms": "200",
		"group.share.heartbeat.interval.ms":        "200",
		"group.share.min.heartbeat.interval.ms":    "200",
		// A laptop is often nearly full, and a single node keeps no room for replication.
		"disk.min.free.bytes": "33554432",
	})
	return c
}
