// Package seglog is a write-ahead log for the consensus groups of one process:
// entries, hard states and snapshot marks of all groups go into one sequence of
// segment files, so that a batch spanning many groups costs one write and one fdatasync.
//
// # Guarantees
//
// When [Log.Append] with sync returns nil, all records of this call and of
// earlier calls are on stable storage. After a crash the log holds a prefix of
// what was appended, with at least everything that was synced. A failed write or
// sync is final: nothing is retried, and every later call returns an error that
// wraps [consensus.ErrStorageFailed]. A process that opens the log afterwards may
// find records that were never acknowledged; [Open] makes them durable before it
// returns.
//
// All methods may be called concurrently. Append takes ownership of the byte
// slices that it is given. Callers must not modify what the readers return: it is
// shared with the log.
//
// # Files
//
//	0000000000000001.seg   a segment; the number, in hex, is its sequence
//	spare-00000003         a file of segment size, zero-filled or used before
//
// A segment that was not made from a spare is extended with zeros, 256 KiB at a time,
// unless the write is a large one. On Linux, batches of 128 KiB or more bypass the page
// cache, so [Config] should let the log cache the entries that are still to be read.
//
// A segment:
//
//	+--------------------------------------------------------------+
//	| magic "QSEGLOG1" 8 | version u32 | crc32c u32 | sequence u64 |  24 bytes
//	+--------------------------------------------------------------+
//	| base record of every group                                   |
//	| records …                                                    |
//	| four zero bytes            (at the end of what was written)  |
//	| end record                 (all segments but the last)       |
//	| zeros, or older records of a reused file         |
//	+--------------------------------------------------------------+
//
// A record, integers little endian:
//
//	 0       4        8          12     13     14       22       30       38
//	+-------+--------+----------+------+------+--------+--------+--------+------+
//	| len   | crc32c | synced   | kind | type | group  | index  | term   | data |
//	| u32   | u32    | u32      | u8   | u8   | u64    | u64    | u64    |      |
//	+-------+--------+----------+------+------+--------+--------+--------+------+
//
// len counts the bytes after crc32c. The checksum covers the segment's sequence
// (8 bytes), then everything after itself: a record left over from an earlier
// use of the file never matches. synced is the offset in this segment up to
// which the log was known to be on stable storage when the record was written.
//
//	kind      index             term            data
//	entry     the entry's       the entry's     the entry's; type is the caller's
//	state     commit index      term            vote u64
//	mark      the snapshot's    the snapshot's  compacted index u64, its term u64, the caller's bytes;
//	                                            type 1 drops the whole log, 0 up to the compacted index
//	truncate  first one dropped –               –
//	delete    –                 –               –
//	base      last index        –               term, vote, commit u64; the mark as above with its index, term
//	end       –                 –               –
//	moved     the entry's       the entry's     the entry's: a copy that takes the place of an earlier record
//
// # What is synced when
//
// Before a new segment is started, the previous segment gets its end record and is synced. The new
// segment is written and synced under its spare name and renamed, and the directory is synced,
// before anything is appended to it. A segment is released when it has no live entry left, after
// the sync that made this durable; the base records at the head of every later segment preserve its
// state. Live entries that hold back the release are first copied to the end of the log, as moved
// records. A log that has only ever had entries of group 1, the metadata, contains none.
//
// # Recovery
//
//  1. Sync the directory, and read all segments in order; sequences have no gap.
//  2. Apply the records in order. Entries follow each other without a gap; a
//     truncate record precedes entries that replace others.
//  3. A damaged record in the last segment is a torn tail, unless a later record
//     of the segment says that this offset had been synced: the file is cut there.
//     Any other damage, and an entry that is missing between the compacted index
//     and the last one, is an error that wraps [consensus.ErrStorageFailed] and
//     names file and offset.
//  4. Write the end of the last segment again, and sync it: everything after the largest synced offset of its records.
//     Reading it proves nothing. If the previous process ended because a sync had failed, Linux has marked the pages
//     clean, still returns their new content, and reports success for the next sync without writing them. The file is
//     dropped from the page cache first, or ext4 would not treat the blocks as initialized.
//
// Damage to the very last batch cannot be distinguished from a torn write.
package seglog
