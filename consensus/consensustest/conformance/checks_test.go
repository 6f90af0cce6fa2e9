package conformance

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
)

// A higher term rewrites the lost tail of a log. The earlier terms come from the entries, since none may have been
// sampled yet.
func TestTornLog(t *testing.T) {
	entry := func(index, term uint64, internal bool, what string) consensus.Entry {
		e := consensus.Entry{Index: index, Term: term, Internal: internal}
		if !internal {
			e.Data = consensus.Envelope{ExpectedTerm: term, Sequence: index - 1, Payload: []byte(what)}.Append(nil)
		}
		return e
	}
	for _, test := range []struct {
		name    string
		sampled uint64
		again   consensus.Entry
		want    int
	}{
		{"a new term writes where the tail was, and no term was sampled", 0, entry(3, 3, true, ""), 0},
		{"a new term writes where the tail was", 2, entry(3, 3, true, ""), 0},
		{"an old term has another entry", 0, entry(3, 2, false, "c"), 1},
		{"an old term has another entry, and a higher term was sampled", 4, entry(3, 2, false, "c"), 1},
	} {
		var found []Finding
		c := newChecks(func(f Finding) { found = append(found, f) })
		m := newMachine()
		for _, e := range []consensus.Entry{entry(1, 2, true, ""), entry(2, 2, false, "a"), entry(3, 2, false, "b")} {
			if err := m.apply(e); err != nil {
				t.Fatal(err)
			}
			c.entry(life{1, 1}, e, m.Chain)
		}
		if test.sampled > 0 {
			c.term(life{1, 1}, test.sampled)
		}
		c.tear()
		c.entry(life{1, 2}, test.again, [32]byte{1})
		if len(found) != test.want || test.want > 0 && found[0].Rule != "D3" {
			t.Errorf("%s: found %v, want %d violations of D3", test.name, found, test.want)
		}
	}
}

// Two entries at one index break D3. One that came before the committed one was also delivered too early.
func TestDeliveredTooEarly(t *testing.T) {
	early, valid := consensus.Entry{Index: 2, Term: 3, Internal: true}, consensus.Entry{Index: 2, Term: 4, Internal: true}
	for _, test := range []struct {
		name      string
		order     []consensus.Entry
		committed bool
		want      string
	}{
		{"it was delivered first", []consensus.Entry{early, valid}, false, "D3 D1"},
		{"it was delivered last", []consensus.Entry{valid, early}, false, "D3"},
		{"it was COMMITTED", []consensus.Entry{early, valid}, true, "D3"},
		{"two entries of the same term", []consensus.Entry{early, early}, false, "D3"},
	} {
		var found []Finding
		c := newChecks(func(f Finding) { found = append(found, f) })
		c.proposed("a", 1, early.Term)
		if test.committed {
			c.result("a", consensus.Result{Outcome: consensus.Committed, Index: 2})
		}
		for i, e := range test.order {
			c.entry(life{uint64(i), 1}, e, [32]byte{byte(i)})
		}
		var rules []string
		for _, f := range found {
			rules = append(rules, f.Rule)
		}
		if strings.Join(rules, " ") != test.want {
			t.Errorf("%s: found %v, want violations of %s", test.name, found, test.want)
		}
	}
}

func TestADifferenceShowsTheTermsAroundIt(t *testing.T) {
	var found []Finding
	c := newChecks(func(f Finding) { found = append(found, f) })
	for replica, terms := range [][]uint64{{2, 2, 4, 4}, {2}, {2, 2, 2}} {
		for i, term := range terms {
			c.entry(life{uint64(replica + 1), 1}, consensus.Entry{Index: uint64(i + 1), Term: term, Internal: true}, [32]byte{})
		}
	}
	const want = `replica 3 delivered an entry of term 2 at index 3, where replica 1 had delivered one of term 4; the terms of the delivered entries are:
index                     1      2      3      4      5      6
replica 1, start 1        2      2      4      4      -      -
replica 2, start 1        2      -      -      -      -      -
replica 3, start 1        2      2      2      -      -      -`
	if len(found) != 1 || found[0] != (Finding{"D3", want}) {
		t.Errorf("found %v, want D3: %s", found, want)
	}
}

// The ready index may be any entry of the leader's term, such as a barrier behind the no-ops that fill holes.
func TestReadyIndex(t *testing.T) {
	terms := []uint64{3, 7, 7, 9} // of the entries from index 1 on
	for ready, want := range map[uint64]int{1: 1, 2: 0, 3: 0, 4: 1} {
		var found []Finding
		c := newChecks(func(f Finding) { found = append(found, f) })
		for i, term := range terms {
			c.entry(life{1, 1}, consensus.Entry{Index: uint64(i + 1), Term: term, Internal: true}, [32]byte{})
		}
		c.leadership(life{1, 1}, consensus.Leadership{Term: 7, Leader: 1, Role: consensus.LeaderReady, ReadyIndex: ready})
		c.finish()
		if len(found) != want || want > 0 && found[0].Rule != "T4" {
			t.Errorf("term 7 is ready at %d: found %v, want %d violations of T4", ready, found, want)
		}
	}
}
