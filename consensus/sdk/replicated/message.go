package replicated

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/quorate/quorate/consensus/sdk/peers"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
)

// message is what one Send puts on the wire. Integers are little endian:
//
//	| size u32 | the algorithm's message as JSON | index of the first entry u64 | entries … |
//	entry: | term u64 | type u8 | size u32 | data |
type message struct {
	body    []byte
	entries []Entry
	log     *Log // of the sender
}

const (
	entryHeader = 13
	// maxEntries is above what Log.Entries returns, and bounds the memory that a small message can ask for.
	maxEntries = 1 << 16
)

var errMalformed = errors.New("malformed message")

// Size returns the length of the encoded message.
func (m *message) Size() int {
	n := 4 + len(m.body) + 8
	for i := range m.entries {
		n += entryHeader + len(m.entries[i].Data)
	}
	return n
}

// AppendBinary appends the encoded message to dst.
func (m *message) AppendBinary(dst []byte) ([]byte, error) {
	dst = append(binary.LittleEndian.AppendUint32(dst, uint32(len(m.body))), m.body...)
	var first uint64
	if len(m.entries) > 0 {
		first = m.entries[0].Index
	}
	dst = binary.LittleEndian.AppendUint64(dst, first)
	for i, e := range m.entries {
		if e.Index != first+uint64(i) {
			return dst, fmt.Errorf("the algorithm sends entry %d after entry %d", e.Index, m.entries[i-1].Index)
		}
		dst = append(binary.LittleEndian.AppendUint64(dst, e.Term), e.Type)
		dst = append(binary.LittleEndian.AppendUint32(dst, uint32(len(e.Data))), e.Data...)
	}
	return dst, nil
}

// Spill implements peers.Spiller, so that many groups with a slow peer neither fill the memory nor lose messages.
func (m *message) Spill() peers.Message {
	if len(m.entries) == 0 {
		return m
	}
	last := m.entries[len(m.entries)-1]
	return &spilled{body: m.body, stored: m.log.stored, group: m.log.group, first: m.entries[0].Index, last: last.Index, lastTerm: last.Term}
}

// spilled is a queued message whose entries are read from the log when its turn comes.
type spilled struct {
	body                         []byte
	stored                       replicaio.Log
	group, first, last, lastTerm uint64
}

func (s *spilled) Size() int { return len(s.body) }

func (s *spilled) AppendBinary(dst []byte) ([]byte, error) {
	// Equal last entries mean equal logs. Otherwise the entries were replaced or are not written yet.
	entries, err := s.stored.Entries(s.group, s.first, s.last+1, math.MaxInt64)
	if err != nil || entries[len(entries)-1].Term != s.lastTerm {
		return dst, peers.ErrObsolete
	}
	return (&message{body: s.body, entries: entries}).AppendBinary(dst)
}

// parseMessage decodes b. The result shares its memory.
func parseMessage(b []byte) (m message, err error) {
	var ok bool
	if m.body, b, ok = cutSized(b); !ok || len(b) < 8 {
		return m, errMalformed
	}
	index := binary.LittleEndian.Uint64(b)
	for b = b[8:]; len(b) > 0; index++ {
		if len(b) < entryHeader || index == 0 || len(m.entries) == maxEntries {
			return m, errMalformed
		}
		e := Entry{Index: index, Term: binary.LittleEndian.Uint64(b), Type: b[8]}
		if e.Data, b, ok = cutSized(b[9:]); !ok {
			return m, errMalformed
		}
		if err := checkEntry(e); err != nil {
			return m, fmt.Errorf("%w: entry %d: %w", errMalformed, index, err)
		}
		m.entries = append(m.entries, e)
	}
	return m, nil
}

func cutSized(b []byte) (value, rest []byte, ok bool) {
	if len(b) < 4 || uint64(binary.LittleEndian.Uint32(b)) > uint64(len(b)-4) {
		return nil, nil, false
	}
	end := 4 + int(binary.LittleEndian.Uint32(b))
	return b[4:end:end], b[end:], true
}

func checkEntry(e Entry) error {
	switch e.Type {
	case typeProposal, typeEmpty:
		return nil
	case typeConfiguration:
		c, err := parseConfiguration(e.Data)
		if err == nil && c.Index != e.Index {
			return fmt.Errorf("its configuration has the index %d", c.Index)
		}
		return err
	}
	return fmt.Errorf("unknown type %d", e.Type)
}
