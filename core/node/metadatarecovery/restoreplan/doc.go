// Package restoreplan decides what a stopped cluster's metadata becomes when it is restored from a file (see package
// snapshotfile). The metadata that the restore replaces is called the present metadata. It comes from the nodes' logs, or
// from their copies (package recoverysnapshot). Without a file, the present metadata takes that place too ([Comparison.Newest]).
//
// The file says which topics, settings and quotas exist; [Access] decides on users and ACLs. It does not say where the
// records are: leaders have changed and replicas have moved since it was saved. No single node knows that either
// if the metadata log is lost, so the nodes decide together:
//
//  1. They find each other at their cluster listeners, and check that all have the same file ([Meeting]).
//  2. Each sends the others a [Survey] of its disk.
//  3. Each computes the same [Plan] from the file and the surveys.
//
// The nodes may have two histories: some were left out of an earlier restore, or a store has gone back and was continued.
// Terms and epochs order nothing across such a fork. The plan therefore first chooses a history of the metadata
// (history.go), and then one of each partition (contest.go). What it does not choose is set aside.
//
// Package metadatarecovery then builds the new metadata log and switches to it; see datadir.Restore. This package
// writes no file.
package restoreplan
