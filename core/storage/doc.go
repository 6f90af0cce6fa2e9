// Package storage holds what keeps bytes on one node: partition logs (log), the commit log (wal), records that are
// out of use (quarantine), the file system beneath them (disk), and its free space (minfreespace).
//
// A new file format, or a new place to keep records, belongs here. These packages know batches and offsets, but no
// requests, no metadata and no other brokers.
package storage
