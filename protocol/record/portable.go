package record

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Go's decoders read more than those of librdkafka and the Java client. A producer's batch must be readable by all of them, so
// it is decoded with decoderLimits.portable. A stored batch is not: an earlier release may have accepted it.

// errNotPortable marks a batch that this package can read, but some consumer cannot.
var errNotPortable = errors.New("which some consumers cannot read")

func notPortable(reason string) error {
	return fmt.Errorf("%w: %s, %w", ErrMalformed, reason, errNotPortable)
}

// maxVarint32 is the longest encoding that Java reads for any varint but a timestamp.
const maxVarint32 = binary.MaxVarintLen32

// The rules for the end of an LZ4 block, on which liblz4 and lz4-java rely to copy eight bytes at a time.
const (
	lz4LastLiterals = 5  // the least that follow the last match
	lz4MatchMargin  = 12 // the least from the start of a match to the frame's block size
	lz4MinMatch     = 4
)

// checkLZ4Block checks how a compressed block ends, given the frame's block size. It leaves other faults to the decoder.
func checkLZ4Block(block []byte, blockSize int) error {
	size, lastMatch := 0, -1 // in decompressed bytes
	for at := 0; at < len(block); {
		token := int(block[at])
		literals, match := token>>4, token&15
		if at++; literals == 15 {
			literals, at = lz4Length(block, at)
		}
		if at += literals; at >= len(block) {
			switch {
			case literals == 0 || lastMatch >= 0 && literals < lz4LastLiterals:
				return notPortable("a block ends with fewer than five literals")
			case lastMatch > blockSize-lz4MatchMargin:
				return notPortable("a match starts in the last 12 bytes of a full block")
			}
			return nil
		}
		if at += 2; match == 15 { // after the match's offset
			match, at = lz4Length(block, at)
		}
		lastMatch = size + literals
		size = lastMatch + match + lz4MinMatch
	}
	return notPortable("a block ends with a match")
}

// lz4Length reads the rest of a length whose four bits in the token are all set.
func lz4Length(block []byte, at int) (length, next int) {
	for length = 15; at < len(block); at++ {
		if length += int(block[at]); block[at] != 255 {
			break
		}
	}
	return length, at + 1
}
