// Package logchecksum lets the replicas of a log notice that its consensus backend has given them different entries.
//
// A proposer puts the running [Sum] of the log into each entry, and a replica checks it before it applies the entry. A
// replica also keeps its recent states in a [Trail], which package corruptioncheck compares with those of its peers. Either
// check ends in a [Stop], which every replica of the log obeys. The package does no I/O. ADR 28 has the reasons.
package logchecksum

import (
	"fmt"
	"hash/crc32"
)

// A Sum covers every entry of a log that counted, in order. It is zero until an entry has carried one. It detects
// mistakes, not forgeries. Sums are stored, so their computation must never change.
type Sum uint64

// Next returns the sum after an entry with this digest. It is never zero.
func (s Sum) Next(d Digest) Sum { return Sum(max(mix(uint64(s), uint64(d)), 1)) }

// A Digest is the CRC-32C of one entry. The zero value is that of no bytes.
type Digest uint32

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Add returns the digest after further bytes.
func (d Digest) Add(p []byte) Digest { return Digest(crc32.Update(uint32(d), castagnoli, p)) }

// mix is one step of SplitMix64. It is a bijection in each argument, so a difference never cancels out by itself.
func mix(state, v uint64) uint64 {
	z := (state + 0x9e3779b97f4a7c15) ^ v
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// Mismatch is the error for an entry or a snapshot that no proposer wrote at that place in this replica's log.
type Mismatch struct {
	Index  uint64
	Reason string
}

func (m *Mismatch) Error() string {
	return fmt.Sprintf("the consensus backend has broken its contract at index %d: %s", m.Index, m.Reason)
}

// The usual values of Mismatch.Reason.
const (
	WrongEntry    = "the entry does not match its checksum, so it or an earlier one is not what was proposed"
	MissingSum    = "the entry lacks the checksum that every proposal has"
	WrongSnapshot = "the snapshot is not the one that was saved"
)
