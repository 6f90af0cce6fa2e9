// Package remotelog writes and reads chunks: the immutable objects that hold a partition's old records in a objectstore.Store.
//
// A chunk is whole batches followed by a Trailer, which indexes them and lists the earlier chunks. The newest chunk
// therefore leads to all others; see Chain. docs/formats/tiered-chunk.md has the bytes. Every byte that the package returns has
// passed a checksum.
//
// The package decides nothing: core/replication/replica/tiering chooses what to upload and what to delete.
package remotelog
