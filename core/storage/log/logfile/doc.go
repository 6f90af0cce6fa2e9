// Package logfile defines the files in a partition's directory: their names, the encodings of the
// small ones, and a scanner for the batches of a segment. It keeps no state, so the live log and the
// offline tools share it.
//
// docs/formats/partition-log.md describes the bytes.
package logfile
