// Package ring is a commit log. It writes frames from many owners, in order, to a few reusable files,
// and knows nothing about partitions.
//
// A [Part] collects frames. Commit writes one or more parts as a round, with one write and one
// fdatasync. A part starts at a multiple of 4096 bytes and is padded to the next multiple. Committed
// bytes are therefore never written again, and a sector that a power cut tears contains none of them.
//
// A frame's LSN (log sequence number) is its byte position in the whole log. A run lasts from Begin until
// the ring is closed or the process ends.
//
// The files are filled with zeros before they are used. An append then changes no file system metadata,
// which halves the cost of a sync on ext4 (fallocate does not help there). Files are created on demand,
// each twice as large as the last, up to Config.SegmentBytes each and Config.SizeBytes together.
//
// Order of use: [Open], Replay (any number of times), Begin, then Commit. Replay yields what
// was committed since the last Checkpoint. Only one goroutine may call Commit; Prepare,
// Checkpoint and the methods documented as such may run concurrently with it. After Commit
// has failed, nothing may be committed again: the data that the kernel could not write is
// lost, although a second fdatasync would succeed.
//
// Guarantees, on a disk that keeps what was synced: Replay yields every frame of every Commit that
// returned nil, in order and once. A prefix of the frames of one interrupted Commit may follow. If a
// frame that had been durable is damaged, and this can be proven, Replay returns a [*DamageError].
//
// docs/formats/commit-log.md describes the bytes.
package ring
