// Package group is the group coordinator: groups and their committed offsets. There are two kinds of
// group. In a classic group one member assigns the partitions; in a consumer group (KIP-848) the
// coordinator does. DESIGN.md shows how to add a kind.
//
// A group belongs to the partition of __consumer_offsets that its id hashes to, and is served by that
// partition's leader. State that must survive is stored there as records in Kafka's own format. The
// rest, such as joining members and session timers, is kept in memory, and clients rebuild it after a
// failover.
//
// The methods of Coordinator take and return kmsg types, one method for each API, and are safe for
// concurrent use. They block until the response may be sent (the rebalance is complete, the commit is
// replicated) or their context ends.
package group
