// Package verifiableload produces steadily to a topic while its cluster is disturbed, for tests, commands and benchmarks.
//
// A [Load] checks what the cluster guarantees: every acknowledged record is read back at its offset, once and in order.
// It reads either while it produces ([Load.Run]) or afterwards ([Load.Produce], [Load.Audit]). It also measures the
// longest time without an acknowledgement. [Replication] makes sure that a measurement is taken on the intended
// mechanism. Package benchload measures throughput and latency.
package verifiableload
