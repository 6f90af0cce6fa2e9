package glue

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"golang.org/x/sync/semaphore"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newJournal(t *testing.T) *journal {
	t.Helper()
	log := logConfig()
	log.Spares = 0
	store, err := logstore.Open(logstore.Config{Dir: t.TempDir(), Log: log, FS: seglog.OS(), Logger: slog.New(slog.DiscardHandler), Fatal: fatal})
	check(t, err)
	t.Cleanup(func() { check(t, store.Close()) })
	s := storage{store, semaphore.NewWeighted(backlogBytes)}
	check(t, s.create(1, []consensus.Member{{ReplicaID: 1}, {ReplicaID: 2}}))
	j, err := openJournal(s, consensus.GroupSpec{ID: 1}, func(tail) {})
	check(t, err)
	return j
}

// committed is a command in the library's log.
type committed struct {
	index, term, sequence uint64
	data                  string
}

func apply(t *testing.T, j *journal, log []committed) {
	t.Helper()
	for _, c := range log {
		check(t, j.Apply(c.index, header{c.term, c.sequence}.command([]byte(c.data))))
	}
	_, err := j.Sync()
	check(t, err)
}

// delivered returns the term and data of each entry.
func delivered(t *testing.T, j *journal) string {
	t.Helper()
	entries, _, _, err := j.Read(1, 1<<20)
	check(t, err)
	var all []string
	for _, e := range entries {
		if e.Internal != (len(e.Data) == 0) {
			t.Errorf("entry %+v has the wrong kind", e)
		}
		all = append(all, fmt.Sprintf("%d%s", e.Term, e.Data))
	}
	return strings.Join(all, " ")
}

// Each log is applied up to every position, and then replayed from its start into the reopened journal.
func TestOnlyTheNextCommandCounts(t *testing.T) {
	for name, tt := range map[string]struct {
		log  []committed
		want string
	}{
		"hidden entries":   {[]committed{{3, 2, 0, ""}, {5, 2, 1, "a"}}, "1 1 2 2 2a"},
		"repeated":         {[]committed{{1, 2, 0, ""}, {2, 2, 1, "a"}, {3, 2, 0, ""}, {4, 2, 1, "a"}}, "2 2a 2 2"},
		"reordered":        {[]committed{{1, 2, 0, ""}, {2, 2, 2, "b"}, {3, 2, 1, "a"}, {4, 2, 2, "b"}}, "2 2 2a 2b"},
		"forwarded":        {[]committed{{1, 3, 0, ""}, {2, 2, 0, ""}, {3, 2, 1, "a"}, {4, 3, 1, "b"}}, "3 3 3 3b"},
		"an unopened term": {[]committed{{1, 2, 0, ""}, {2, 3, 1, "a"}}, "2 2"},
	} {
		for restart := range tt.log {
			j := newJournal(t)
			apply(t, j, tt.log[:restart])
			j.Close()
			j, err := openJournal(j.storage, consensus.GroupSpec{ID: 1}, j.written)
			check(t, err)
			apply(t, j, tt.log)
			if got := delivered(t, j); got != tt.want {
				t.Errorf("%s, reopened after %d commands: got %q, want %q", name, restart, got, tt.want)
			}
		}
	}
}

func TestCopyMayOverlapTheJournal(t *testing.T) {
	log := []committed{{2, 2, 0, ""}, {3, 2, 1, "a"}, {4, 2, 2, "b"}, {5, 2, 3, "c"}}
	from := newJournal(t)
	apply(t, from, log[:3])
	var content bytes.Buffer
	check(t, sender{journal: from}.writeEntries(&content, 1, 4))
	for has := range len(log) + 1 {
		to := newJournal(t)
		apply(t, to, log[:has])
		check(t, receiver{journal: to}.ReceiveStream(t.Context(), 2, json.RawMessage(`{"last":4}`), bytes.NewReader(content.Bytes())))
		apply(t, to, log[3:])
		if got, want := delivered(t, to), "1 2 2a 2b 2c"; got != want {
			t.Errorf("with %d commands before the copy: got %q, want %q", has, got, want)
		}
	}
}
