package conformance

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/quorate/quorate/consensus"
)

// The sizes of proposals for topics, with their envelope.
const (
	smallEntry = 100
	largeEntry = 1 << 20
)

// noise is the source of all entries' bytes. It is random, so that neither a backend nor a file system can compress it.
var noise = sync.OnceValue(func() []byte {
	b := make([]byte, 2*largeEntry)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // it does not fail
	return b
})

// topicContent defines the entries of one group. A payload is the group's id, the entry's serial number, and noise.
type topicContent struct {
	group consensus.GroupID
	sizes []int
}

const labelBytes = 8 + 8

var envelopeBytes = len(consensus.Envelope{}.Append(nil))

func (c topicContent) body(serial uint64) []byte {
	size := c.sizes[serial%uint64(len(c.sizes))] - envelopeBytes - labelBytes
	return noise()[(serial*7919+uint64(c.group))%largeEntry:][:size]
}

// proposal returns the proposal of an entry.
func (c topicContent) proposal(serial, term, sequence uint64) consensus.Proposal {
	body := c.body(serial)
	data := consensus.Envelope{ExpectedTerm: term, Sequence: sequence}.Append(make([]byte, 0, envelopeBytes+labelBytes+len(body)))
	data = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(data, uint64(c.group)), serial)
	return consensus.Proposal{Group: c.group, Term: term, Sequence: sequence, Data: append(data, body...)}
}

// compare returns an error unless payload is that of the given entry.
func (c topicContent) compare(serial uint64, payload []byte) error {
	if len(payload) < labelBytes {
		return errors.New("it is shorter than any proposal")
	}
	group, number := consensus.GroupID(binary.BigEndian.Uint64(payload)), binary.BigEndian.Uint64(payload[8:])
	switch got, want := payload[labelBytes:], c.body(serial); {
	case group != c.group:
		return fmt.Errorf("it was proposed to group %d", group)
	case number != serial:
		return fmt.Errorf("it is proposal %d, but %d is next", number, serial)
	case len(got) != len(want):
		return fmt.Errorf("it has %d bytes, but its proposal had %d", envelopeBytes+len(payload), envelopeBytes+labelBytes+len(want))
	case !bytes.Equal(got, want):
		return fmt.Errorf("its %d bytes differ from the proposal", envelopeBytes+len(payload))
	default:
		return nil
	}
}
