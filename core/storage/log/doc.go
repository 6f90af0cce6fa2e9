// Package log stores one partition on disk, in Kafka's file formats.
//
// [Open] recovers the files and returns a [Log]. A leader appends with AppendAsLeader, which assigns
// offsets and checks idempotent producers. A follower appends with AppendAsFollower, which keeps the
// leader's offsets. An append does not wait for the disk; call Sync with the end that it returned
// before acknowledging it. Logs opened [WithCommitter] share one fdatasync of the node's commit log.
//
// # Guarantees
//
//   - Everything before Durable survives a power cut, in order and exactly once.
//   - Everything before End is readable, and everything before Safe survives a crash of the process.
//   - Producer state and the index of aborted transactions always equal what reading the log would
//     yield.
//   - A disk error is permanent. The log then returns [ErrFailed]; the caller closes it and stops
//     using the directory.
//
// # Concurrency
//
// All methods of Log are safe for concurrent use. They fall into three groups:
//
//   - Reads work on a view, an immutable list of segments, and retry if it was replaced. They take the
//     log's mutex only after a failed read and to repair a damaged transaction index.
//   - Appends take the log's mutex, which belongs to the writer.
//   - Maintenance runs one operation at a time. Syncing files, retention and compaction take the mutex
//     only briefly. Truncate, Reset, Reconfigure and closing hold it throughout.
//
// Sync is maintenance only if the log bypasses the commit log. A follower's append waits for maintenance
// when it introduces the log's first gap or resets an empty log.
//
// log.go lists which part of a Log changes which state. DESIGN.md has the invariants that span files,
// and docs/formats/partition-log.md describes the bytes.
package log
