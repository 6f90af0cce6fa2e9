package host

import (
	"bytes"
	"errors"
	"testing"

	"github.com/quorate/quorate/consensus"
)

// The third proposal changes after the backend has it, which looks like a backend that has changed it.
func TestOwnEntriesDoNotTravelBackUnlessTheyDiffer(t *testing.T) {
	c := inProc(t).(*Embedded).client
	term := leads(t, c, consensus.Metadata, 0)
	content := func(n uint64) []byte { return bytes.Repeat([]byte{byte(n)}, 100_000) }
	var proposed consensus.Proposal
	enough := errors.New("enough")
	err := c.SubscribeSharing(t.Context(), consensus.Metadata, 1, func(b consensus.Batch) error {
		if len(b.Entries) == 0 {
			return nil
		}
		n, got := proposed.Sequence, b.Entries[0].Data
		if n > 0 && (!bytes.Equal(got, content(n)) || (&got[0] == &proposed.Data[0]) != (n < 3)) {
			t.Errorf("proposal %d: equal %t, shared %t", n, bytes.Equal(got, content(n)), &got[0] == &proposed.Data[0])
		}
		if kept := len(c.groups.all()[consensus.Metadata].originals.Load().proposals); kept > 0 {
			t.Errorf("%d proposals are kept after their delivery", kept)
		}
		if n == 5 {
			return enough
		}
		proposed = consensus.Proposal{Group: consensus.Metadata, Term: term, Sequence: n + 1, Data: content(n + 1)}
		result := <-c.Enqueue(proposed)
		if proposed.Sequence == 3 {
			proposed.Data[50_000]++
		}
		return result.Err
	})
	if !errors.Is(err, enough) {
		t.Error(err)
	}
}
