// Package partitiondirs manages the partition directories in a broker's data directory. It decides which of them belong to the
// broker, which are deleted or set aside, and which may have lost records. Its caller opens the logs and replicates them.
//
// Guarantee: a directory is deleted only if it is the broker's own and the metadata records its deletion or move. Any
// other directory stays where it is, or is set aside (package quarantine).
//
// A running broker has one [Dir]. For each image, from one goroutine at a time:
//
//  1. If replicas have lost their assignment, call Evict, stop publishing them, and call RemoveEvicted.
//  2. Call Prepare. The first call recovers from the last run, and opens the commit log.
//  3. Open the new logs, and call CheckOpened.
//  4. Publish them, so that checkpoints include them, and call RecordOpened.
//
// After an error, apply no further image. A [Checkpoint] and the methods of [LossRisks] may run concurrently with these
// steps. To stop, close the logs, close the commit log, and call [LossRisks.SaveStopped].
//
// [Copies], [Strays], [Disown] and [ReplayCommitLog] work on the data directory of a stopped broker.
//
// Files under Config.DataDir; see docs/formats/data-directory.md:
//
//   - "<topic>-<partition>", a directory for each partition. core/storage/log writes its files;
//     partition.metadata ties it to a topic id.
//   - "…-delete", directories that are about to be removed.
//   - replication-offset-checkpoint, the broker's own partitions with their high watermarks.
//   - new-partitions, those opened since that checkpoint.
//   - moved-here, the partition epochs in which replicas were moved to this broker.
//   - replica-state, the disk epoch and the loss risks.
//   - keep-strays; see [KeepStrays].
package partitiondirs
