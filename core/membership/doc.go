// Package membership manages a node's place among the replicas of the metadata log.
//
// A node without a replica calls [CheckFirstStart] to found a cluster, or [Join] to be added to
// one as a learner. While the broker runs, a [Promotion] turns that learner into a voter, a
// [Roster] maps replicas to brokers, and a [RemovalWatch] detects that the replica was removed
// while the node was down.
package membership
