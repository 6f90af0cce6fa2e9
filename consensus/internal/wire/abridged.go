package wire

import (
	"bytes"
	"hash/crc32"

	"github.com/quorate/quorate/consensus/consensuspb"
)

// headBytes is what an abridged entry keeps. It includes the envelope, which identifies a proposal.
const headBytes = 64

// Abridge replaces most of an entry's data by a checksum.
func Abridge(e *consensuspb.Entry) {
	if len(e.Data) > headBytes {
		rest := e.Data[headBytes:]
		e.Data, e.OmittedBytes, e.OmittedCrc = e.Data[:headBytes], uint32(len(rest)), crc32.ChecksumIEEE(rest)
	}
}

// Resembles reports whether an entry, abridged or not, has the size and the head of a proposal.
func Resembles(e *consensuspb.Entry, proposal []byte) bool {
	return len(e.Data)+int(e.OmittedBytes) == len(proposal) && len(e.Data) >= headBytes && bytes.HasPrefix(proposal, e.Data[:headBytes])
}

// Complete reverses Abridge, and reports whether the entry is that proposal.
func Complete(e *consensuspb.Entry, proposal []byte) bool {
	if !Resembles(e, proposal) || crc32.ChecksumIEEE(proposal[headBytes:]) != e.OmittedCrc {
		return false
	}
	e.Data, e.OmittedBytes, e.OmittedCrc = proposal, 0, 0
	return true
}
