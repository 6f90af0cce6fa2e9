package glue

import (
	"encoding/binary"
	"fmt"

	"github.com/quorate/quorate/consensus/sdk/seglog"
)

// The types of the journal's entries.
const (
	typeProposal = iota
	typeInternal
)

const headerBytes = 16

// header begins every command. A new leader opens its term with sequence 0, and numbers its proposals from 1.
//
// Every entry of the journal begins with the header of the last command that counted, so the journal can continue from
// any entry.
type header struct {
	Term     uint64 `json:"term"`
	Sequence uint64 `json:"sequence"`
}

func (h header) command(data []byte) []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, headerBytes+len(data)), h.Term)
	return append(binary.BigEndian.AppendUint64(b, h.Sequence), data...)
}

func parseHeader(command []byte) (header, error) {
	if len(command) < headerBytes {
		return header{}, fmt.Errorf("a command of %d bytes has no header", len(command))
	}
	return header{binary.BigEndian.Uint64(command), binary.BigEndian.Uint64(command[8:])}, nil
}

// tail is the end of a journal.
type tail struct {
	index uint64
	header
}

// entriesFor returns the entries that extend the journal to a committed command. Only the opening of a higher term and
// the next proposal of the current term count. Other commands, and indexes that the library kept to itself, become
// internal entries (rules P4 and D2). The result depends only on the log, so it is the same on every replica.
func (t tail) entriesFor(index uint64, command []byte) (entries []seglog.Entry, err error) {
	h, err := parseHeader(command)
	if err != nil || index <= t.index {
		return nil, err
	}
	for i := t.index + 1; i < index; i++ {
		entries = append(entries, t.internal(i))
	}
	switch {
	case h.Term == t.Term && h.Sequence == t.Sequence+1:
		return append(entries, seglog.Entry{Index: index, Term: h.Term, Type: typeProposal, Data: command}), nil
	case h.Term > t.Term && h.Sequence == 0:
		return append(entries, h.internal(index)), nil
	default:
		return append(entries, t.internal(index)), nil
	}
}

// internal returns an entry without a proposal. Terms are positive, even before the first leader has opened one.
func (h header) internal(index uint64) seglog.Entry {
	return seglog.Entry{Index: index, Term: max(h.Term, 1), Type: typeInternal, Data: h.command(nil)}
}
