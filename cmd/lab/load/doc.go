// Package load puts a topic under load, for the commands and benchmarks that measure a cluster.
//
// A [Load] produces steadily while the cluster is disturbed, and checks what the cluster guarantees: every
// acknowledged record is read back, once and in order. It also measures the longest time without an acknowledgement.
// A [Stream] measures throughput, and the latency from producer to consumer. [Replication] makes sure that a
// measurement is taken on the intended mechanism.
package load
