// Package log stores one partition on disk, in Kafka's file formats.
//
// [Open] recovers the files and returns a [Log]. A leader appends with AppendAsLeader, which assigns
// offsets and checks idempotent producers. A follower appends with AppendAsFollower, which keeps the
// leader's offsets. An append only writes to memory; call Sync with the end that it returned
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
//   - Reads take no lock. They work on an immutable list of segments and retry if it was replaced.
//   - Appends take the log's only mutex, which belongs to the writer.
//   - Maintenance (syncing files, truncation, retention, installing compacted segments, closing) runs one
//     operation at a time. It takes the mutex only for the steps that must exclude appends.
//
// log.go lists which part of a Log changes which state. DESIGN.md has the invariants that span files,
// and docs/formats/partition-log.md describes the bytes.
package log
