// Package snapshot stores a group's snapshots and decides when a new one is needed.
//
// [Store] keeps the newest snapshot in a file that appears atomically (rule S4). [Wish]
// decides when to ask the host for a snapshot (rule S6).
//
// [OpenStore] uses the file layout below. A backend that needs its own header, or whose
// log decides which snapshot is in use, passes a [Layout] to [NewStore]. It writes each
// snapshot as a [Draft], with a checksum from [Seal] or [Copy].
//
// # The default layout
//
//	0000000000000002-00000000000003e8.snap   the snapshot of term 2 at index 1000
//	NUMBER.tmp                               a draft; removed at the next start
//
//	+-------------------------------------------------------------------------+
//	| magic "QSNAPF01" 8 | index u64 | term u64 | size of format u16 | format |
//	| crc32c u32 of all that                                                  |
//	| content: the host's bytes …                                             |
//	| SHA-256 of all before it, 32 bytes                                      |
//	+-------------------------------------------------------------------------+
//
// Integers are little endian. Save writes a draft, syncs it, renames it and syncs the
// directory. Only then does it remove older snapshots.
//
// # Recovery
//
//  1. Remove all drafts.
//  2. Open the file with the highest index. Fail with ErrStorageFailed if it is shorter
//     than its header and checksum, or if its name does not match its header.
//  3. Remove the older snapshots that a crash left behind.
//
// The content is verified while it is read: a damaged snapshot never ends in io.EOF.
package snapshot
