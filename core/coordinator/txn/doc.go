// Package txn is the transaction coordinator: it tracks which producer holds a transactional
// id, which partitions its transaction has written to, and how it ends.
//
// A transactional id lives on the partition of __transaction_state that it hashes to, and is
// served by that partition's leader. A transaction ends in three steps: the decision is
// committed to that partition, a marker is written into every partition of the transaction, and
// its completion is recorded. A coordinator that takes over performs the remaining steps.
//
// The methods of Coordinator take and return kmsg types, one method for each API, and are safe
// for concurrent use. Markers is the other side: it writes the markers into the partitions
// that this broker leads.
package txn
