// Package share serves share groups (KIP-932) on the leader of a partition: it hands records out to the members of a
// group, locks them, and takes their acknowledgements.
//
// Members and assignments are the business of the group's coordinator, in core/coordinator/group, which also stores the group's
// progress. Every delivery and every acknowledgement is stored there before it is answered. A record whose acceptance
// was confirmed is therefore never returned by a later fetch, and no two deliveries of a record have the same count.
// Locks are kept only in memory: a new leader delivers the records that were locked again.
//
// A Manager is safe for concurrent use.
package share
