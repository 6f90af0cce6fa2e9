// Package raftwal keeps a Raft log, term and vote in the format of github.com/hashicorp/raft-wal. That library reads and
// writes the files. This package replaces its root package, which links an obsolete etcd.
//
// # On disk
//
// wal-meta.db holds the stable keys and the list of segments. Each segment is a file BASE-ID.wal, of which only the
// entries from the list's MinIndex to its MaxIndex count. The last segment, the tail, takes appends, and ends where its
// file says. The others are sealed, and never written again. A sealed segment whose IndexStart is 0 has no index, and
// is scanned when the log opens.
//
// # Crashes
//
// A rotation or deletion takes effect with one commit of the list. The new tail's file is created after that, and
// unlisted files are removed last. Ids are never reused. Open finishes whatever was interrupted:
//
//  1. It rewrites wal-meta.db and the tail, which the previous process may have failed to sync.
//  2. It creates the tail's file if that is missing.
//  3. It removes unlisted files.
//  4. It rotates a tail whose file is full. The index in that file may be torn, and is not used.
//
// The format cannot distinguish damage in the tail from a torn write.
package raftwal
