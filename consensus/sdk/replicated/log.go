package replicated

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
	"github.com/quorate/quorate/consensus/sdk/seglog"
	"github.com/quorate/quorate/consensus/sdk/snapshot"
)

// Entry is one position of the log. An algorithm reads Index and Term, and passes the rest on unchanged.
type Entry = seglog.Entry

// The types of entries.
const (
	typeProposal uint8 = iota
	typeEmpty
	typeConfiguration
)

// ChangesMembers reports whether appending an entry changes [Members].
func ChangesMembers(e Entry) bool { return e.Type == typeConfiguration }

const (
	batchBytes    = 1 << 20
	entryOverhead = 24 // as seglog counts it
)

// Log is a replica's log as the algorithm sees it. A change is visible at once and is written in the background.
type Log struct {
	group   uint64
	stored  replicaio.Log
	members *Members

	batchBytes int // limits the result of Entries

	state        seglog.State // Commit is the value that was last submitted
	stateChanged bool         // since the last task
	committed    uint64
	durable      uint64

	// The entries from tailStart on are read from tail, because the store may not have them yet.
	tail      []Entry
	tailStart uint64
	submitted uint64            // the last entry that a task has taken
	base      snapshot.Position // the last installed snapshot, below which the store may still have an obsolete log
	writes    []write           // tasks that are not done, oldest first
}

// write is what a task makes durable.
type write struct {
	last  uint64 // lowered when entries are replaced meanwhile
	state bool   // it has a new term or vote
}

func newLog(group uint64, stored replicaio.Log, members *Members) *Log {
	info, _ := stored.Info(group)
	return &Log{
		group: group, stored: stored, members: members, batchBytes: batchBytes,
		state: info.State, committed: max(info.State.Commit, info.Mark.Index),
		durable: info.Last, submitted: info.Last, tailStart: info.Last + 1,
	}
}

// Last returns the index and term of the last entry, which may be covered by a snapshot. Both are 0 in an empty log.
func (l *Log) Last() (index, term uint64) {
	term, _ = l.Term(l.last())
	return l.last(), term
}

func (l *Log) last() uint64 { return l.tailStart + uint64(len(l.tail)) - 1 }

// Term returns the term of an entry. It returns false beyond the end of the log, and for compacted entries except the
// last one.
func (l *Log) Term(index uint64) (uint64, bool) {
	switch {
	case index > l.last() || index < l.base.Index:
		return 0, false
	case index >= l.tailStart:
		return l.tail[index-l.tailStart].Term, true
	}
	term, err := l.stored.Term(l.group, index)
	// The store may not have the installed snapshot yet, or may have compacted beyond it since.
	if index == l.base.Index && index > 0 && !errors.Is(err, seglog.ErrCompacted) {
		return l.base.Term, true
	}
	return term, err == nil
}

// Entries returns entries from an index on, as many as fit into one message. It returns none if that entry is compacted
// or does not exist yet. They must not be modified.
func (l *Log) Entries(from uint64) []Entry {
	if from > l.last() || from <= l.base.Index {
		return nil
	}
	if from < l.tailStart {
		entries, err := l.stored.Entries(l.group, from, l.tailStart, int64(l.batchBytes))
		if err != nil && !errors.Is(err, seglog.ErrCompacted) {
			panic(err) // the loop exits with the code for storage
		}
		return entries
	}
	entries, size := l.tail[from-l.tailStart:], 0
	for n, e := range entries {
		if size += len(e.Data) + entryOverhead; size > l.batchBytes && n > 0 {
			return entries[:n:n]
		}
	}
	return slices.Clip(entries)
}

// Append adds a peer's entries, which must not leave a gap: the leader's, or those that a replica adopts before it leads.
// It skips those that the log already has with the same term. The first one with another term replaces the rest of the log.
func (l *Log) Append(entries []Entry) {
	for i, e := range entries {
		term, found := l.Term(e.Index)
		switch {
		case found && term == e.Term, !found && e.Index <= l.committed:
			continue
		case e.Index <= l.committed:
			panic(fmt.Sprintf("rule D3: entry %d is committed with term %d, and the algorithm replaces it with term %d", e.Index, term, e.Term))
		case e.Index > l.last()+1:
			panic(fmt.Sprintf("rule D2: the log ends at %d, and the algorithm appends entry %d", l.last(), e.Index))
		case found:
			l.truncate(e.Index - 1)
		}
		l.tail = append(l.tail, entries[i:]...)
		l.members.appended(entries[i:])
		return
	}
}

// add appends an entry of the current term and returns its index.
func (l *Log) add(typ uint8, data []byte) uint64 {
	l.tail = append(l.tail, Entry{Index: l.last() + 1, Term: l.state.Term, Type: typ, Data: data})
	l.members.appended(l.tail[len(l.tail)-1:])
	return l.last()
}

// truncate drops the entries after last.
func (l *Log) truncate(last uint64) {
	if last < l.tailStart {
		l.tail, l.tailStart = nil, last+1
	} else {
		l.tail = slices.Clip(l.tail[:last+1-l.tailStart]) // the writer and the senders may still read the rest
	}
	l.submitted, l.durable = min(l.submitted, last), min(l.durable, last)
	for i := range l.writes {
		l.writes[i].last = min(l.writes[i].last, last)
	}
	l.members.truncated(last)
}

// Durable returns the index up to which the log is on this replica's disk. A replica may count towards a majority only
// that far (rule S1).
func (l *Log) Durable() uint64 { return l.durable }

// Commit reports that the log is committed up to index. A lower value than before is ignored.
func (l *Log) Commit(index uint64) {
	if index > l.last() {
		panic(fmt.Sprintf("rule D1: the log ends at %d, and the algorithm commits up to %d", l.last(), index))
	}
	l.committed = max(l.committed, index)
}

// Committed returns the highest index that is known to be committed. It may be lower after a restart.
func (l *Log) Committed() uint64 { return l.committed }

func (l *Log) deliverable() uint64 { return min(l.committed, l.durable) }

func (l *Log) setTerm(term, vote uint64) {
	if term != l.state.Term || vote != l.state.Vote {
		l.state.Term, l.state.Vote, l.stateChanged = term, vote, true
	}
}

// termIsDurable reports whether the newest term and vote are on disk.
func (l *Log) termIsDurable() bool {
	return !l.stateChanged && !slices.ContainsFunc(l.writes, func(w write) bool { return w.state })
}

// task returns the changes since the last task, if there are any. Its completion must be reported to written. The
// commit index alone needs no write, unless withCommit is set.
func (l *Log) task(withCommit bool) (t logstore.Task, ok bool) {
	t = logstore.Task{Group: l.group, Entries: l.tail[l.submitted+1-l.tailStart:]}
	t.Sync = len(t.Entries) > 0 || l.stateChanged
	if !t.Sync && !withCommit {
		return t, false
	}
	l.state.Commit = l.deliverable()
	t.State = new(l.state)
	l.submitted = l.last()
	l.writes = append(l.writes, write{last: l.submitted, state: l.stateChanged})
	l.stateChanged = false
	return t, true
}

// install replaces the log with a snapshot that it does not contain. All changes must have been submitted, and the
// completion of the snapshot's task must be reported to written.
func (l *Log) install(at snapshot.Position) {
	l.truncate(l.committed)
	l.tail, l.tailStart, l.base = nil, at.Index+1, at
	l.submitted, l.committed = at.Index, at.Index
	l.writes = append(l.writes, write{last: at.Index})
}

// written records that the oldest task is done.
func (l *Log) written() {
	l.durable = max(l.durable, l.writes[0].last)
	l.writes = l.writes[1:]
	if l.durable >= l.tailStart {
		if l.tail = l.tail[l.durable+1-l.tailStart:]; len(l.tail) == 0 {
			l.tail = nil // releases the data
		}
		l.tailStart = l.durable + 1
	}
}
