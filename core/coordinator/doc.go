// Package coordinator is the common base of the group and transaction coordinators: a state
// machine on one partition of an internal topic, which runs on the partition's leader.
//
// A Shard is one such machine, together with the only goroutine that accesses it. Events
// arrive through a bounded mailbox, read the machine's state and write records. The records of
// consecutive events are appended as one batch and replayed into the machine. The responses are sent when
// the batch is committed on the in-sync replicas.
//
// A broker that becomes the partition's leader replays the log into a new machine, and serves
// once all of it is committed. A broker that loses the leadership answers all waiting requests
// with NOT_COORDINATOR.
//
// Shards holds all shards of one topic. Its methods are safe for concurrent use. Events run on
// the shard's goroutine and must not block.
//
// State that clients share belongs in this folder: consumer groups (group), transactions (txn) and share groups (share).
package coordinator
