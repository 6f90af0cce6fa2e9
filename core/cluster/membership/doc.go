// Package membership manages a node's place among the replicas of the metadata log.
//
// Every starting node calls [CheckLevel]. A node with an empty data directory calls [Join] to become a learner or an observer, or [Claim] if it is
// one of the [Founders] and starts late. Package stalediskguard decides which. While the broker runs, a [Promotion] turns
// a learner into a voter, a [Roster] maps replicas to brokers, and a [RemovalWatch] detects that
// the replica was removed while the node was down.
//
// The leader's [Steward] decides who gets a replica. An observer's
// [Candidate] starts the one that it is given. A [Lifecycle] runs these in order, and a [Quorum] exposes the
// members to the Kafka APIs. A node's [Standing] says whether the cluster still waits for its vote.
package membership
