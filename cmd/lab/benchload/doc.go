// Package benchload loads a Kafka cluster and measures it. Produce, Consume and EndToEnd are the three
// workloads. Sink is a server that speaks the same protocol and acknowledges records without storing
// them, to measure client and network alone.
//
// With a rate, Produce is an open loop: every record has an intended time, fixed before the run, and
// its latency counts from then, whether it could be sent or not. A server that stalls is charged for
// every record that should have been sent meanwhile, which avoids coordinated omission. Without a
// rate, Produce is a closed loop that measures throughput, and latencies are those of requests.
//
// Produce builds its own batches, in the closed loop before the run, and sends them over the client
// library's connections. A complete client would use too much of a machine that it shares with the
// server. Consume and EndToEnd read with the complete client library.
//
// A Stream measures what an application sees instead: it uses the complete client library in both directions,
// produces idempotently, and keeps its connections from one run to the next.
//
// All times come from the monotonic clock of this process.
package benchload
