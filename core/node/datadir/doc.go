// Package datadir guards a node's data directory. It locks the directory against other
// processes, and records in meta.properties which cluster, node, consensus backend and replica
// of the metadata log the data belongs to. After a switch of backends that includes the
// log's [Generations].
//
// [Check] and the functions named ...Of only read. [Open], [OpenExisting],
// [OpenForRecovery] and [OpenForRestore] hold the lock until Close. Errors are written for
// operators: they name the problem and the remedy.
package datadir
