// Package wal is the node's write-ahead log, also called the commit log. The wal.* settings and the
// quorate_wal_* metrics refer to it. It makes the appends of all partitions durable together, with one
// write and one fdatasync per round. Large appends are synced in their own segments first, and the round only names them.
//
// Order of use:
//  1. [OpenCommitter] replays committed frames into the partitions' segment files.
//  2. Each partition log calls [Participant.Join], recovers from its [Point], and calls
//     [Participant.Attach].
//  3. For each append, the log obtains a [Reservation] before it takes any lock, writes its own
//     file, and passes the same bytes to [Participant.Append].
//  4. Before it changes its files in any other way, the log syncs them and calls
//     [Participant.Barrier] or [Participant.Floor], so that old frames are never replayed over them.
//     Before it only closes or removes a segment, it calls [Participant.Drain].
//  5. The logs are closed, then the Committer.
//
// A disk error is permanent and fails every participant with [ErrFailed]. All methods are safe for
// concurrent use unless they say otherwise.
//
// docs/formats/commit-log.md describes the files, and DESIGN.md the invariants.
package wal
