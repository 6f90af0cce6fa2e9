package replicated

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/seglog"
	"github.com/quorate/quorate/consensus/sdk/snapshot"
)

func openSeglog(t interface{ Fatal(...any) }, dir string) *seglog.Log {
	cfg := seglog.DefaultConfig()
	cfg.Spares = 0
	stored, err := seglog.Open(dir, cfg, seglog.OS(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return stored
}

// logModel drives a Log whose writes complete late. terms[i] is the term that entry i should have.
type logModel struct {
	log    *Log
	stored *seglog.Log
	terms  []uint64
	queued []seglog.Write
}

func entryAt(index, term uint64) Entry {
	return Entry{Index: index, Term: term, Data: fmt.Appendf(nil, "%d/%d", term, index)}
}

func (m *logModel) submit(*rapid.T) {
	if t, ok := m.log.task(false); ok {
		m.queued = append(m.queued, seglog.Write{Group: 1, Entries: t.Entries, State: t.State})
	}
}

// append draws from few terms, so that entries are replaced and come back while their first write is still queued.
func (m *logModel) append(t *rapid.T) {
	from := rapid.Uint64Range(m.log.Committed()+1, uint64(len(m.terms))).Draw(t, "from")
	var entries []Entry
	for i, term := range rapid.SliceOfN(rapid.Uint64Range(1, 2), 1, 3).Draw(t, "terms") {
		index := from + uint64(i)
		entries = append(entries, entryAt(index, term))
		if index == uint64(len(m.terms)) || m.terms[index] != term {
			m.terms = append(m.terms[:index], term)
		}
	}
	m.log.Append(entries)
}

func (m *logModel) install(t *rapid.T) {
	at := snapshot.Position{Index: m.log.Committed() + rapid.Uint64Range(1, 4).Draw(t, "ahead"), Term: 3}
	m.submit(t)
	m.log.install(at)
	m.terms = append(m.terms, make([]uint64, 4)...)
	m.terms = append(m.terms[:at.Index], at.Term)
	m.queued = append(m.queued, seglog.Write{Group: 1, Mark: &seglog.Mark{Index: at.Index, Term: at.Term, CompactedIndex: at.Index, CompactedTerm: at.Term}})
}

func (m *logModel) write(t *rapid.T) {
	if len(m.queued) == 0 {
		t.Skip()
	}
	if err := m.stored.Append(false, m.queued[0]); err != nil {
		t.Fatal(err)
	}
	m.queued = m.queued[1:]
	m.log.written()
}

func (m *logModel) check(t *rapid.T) {
	l := m.log
	if last, term := l.Last(); last != uint64(len(m.terms)-1) || term != m.terms[last] {
		t.Fatalf("the log ends at %d/%d, want the terms %v", term, last, m.terms)
	}
	for index := l.base.Index + 1; index <= l.last(); index++ {
		want := entryAt(index, m.terms[index])
		if got := l.Entries(index); len(got) == 0 || string(got[0].Data) != string(want.Data) {
			t.Fatalf("entry %d is %v, want %s", index, got, want.Data)
		}
		if index > l.Durable() {
			continue
		}
		replaced := slices.ContainsFunc(m.queued, func(w seglog.Write) bool { return len(w.Entries) > 0 && w.Entries[0].Index <= index })
		if term, _ := l.stored.Term(1, index); term != want.Term || replaced {
			t.Fatalf("entry %s counts as durable, but the disk has term %d, and a queued write replaces it: %v", want.Data, term, replaced)
		}
	}
	if len(m.queued) == 0 && l.submitted == l.last() && l.Durable() != l.last() {
		t.Fatalf("everything up to %d is written, but only %d counts as durable", l.last(), l.Durable())
	}
}

func TestLogAgainstAModel(t *testing.T) {
	newDir := t.TempDir
	rapid.Check(t, func(t *rapid.T) {
		stored := openSeglog(t, newDir())
		defer stored.Close()
		m := &logModel{log: newLog(1, stored, new(Members)), stored: stored, terms: []uint64{0}}
		t.Repeat(map[string]func(*rapid.T){
			"": m.check, "append": m.append, "append again": m.append, "submit": m.submit, "write": m.write, "install": m.install,
			"commit": func(t *rapid.T) { m.log.Commit(rapid.Uint64Range(0, m.log.last()).Draw(t, "index")) },
		})
	})
}

func TestTermIsDurableOnlyAfterItsOwnWrite(t *testing.T) {
	stored := openSeglog(t, t.TempDir())
	defer stored.Close()
	l := newLog(1, stored, new(Members))
	var tasks []logstore.Task
	for term := range uint64(2) {
		l.setTerm(term+1, 7)
		task, _ := l.task(false)
		tasks = append(tasks, task)
	}
	for i, task := range tasks {
		if l.termIsDurable() || !task.Sync || task.State.Term != uint64(i+1) {
			t.Fatalf("before write %d the term counts as durable: %v; the task is %+v", i+1, l.termIsDurable(), task)
		}
		l.written()
	}
	if !l.termIsDurable() {
		t.Error("the term is written, but does not count as durable")
	}
}

// A leader that still knew the term there would send a follower no snapshot, although it has no entries to send either.
func TestInstalledSnapshotIsCompactedLikeAnyEntry(t *testing.T) {
	stored := openSeglog(t, t.TempDir())
	defer stored.Close()
	l := newLog(1, stored, new(Members))
	compact := func(index uint64, entries ...Entry) {
		t.Helper()
		mark := &seglog.Mark{Index: index, Term: 2, CompactedIndex: index, CompactedTerm: 2}
		if err := stored.Append(false, seglog.Write{Group: 1, Mark: mark, Entries: entries}); err != nil {
			t.Fatal(err)
		}
	}
	l.install(snapshot.Position{Index: 5, Term: 2})
	l.Append([]Entry{entryAt(6, 2), entryAt(7, 2)})
	task, _ := l.task(false)
	compact(5, task.Entries...)
	l.written()
	l.written()
	if term, found := l.Term(5); term != 2 || !found {
		t.Errorf("the snapshot's last entry has term %d, found %v; want term 2", term, found)
	}
	compact(6)
	if _, found := l.Term(5); found {
		t.Errorf("entry 5 is found, but the entries after it are %v", l.Entries(6))
	}
}
