package jsonlines

import (
	"slices"
	"sort"

	"github.com/quorate/quorate/consensus/sdk/replicated"
)

// state is what a program knows of its replica. In a request, a list is nil unless it has changed.
type state struct {
	numbers
	Voters []uint64    `json:"voters,omitzero"`
	Peers  []uint64    `json:"peers,omitzero"`
	Terms  [][2]uint64 `json:"terms,omitzero"` // the first index and the term of each run of entries
}

// numbers are sent every time, because a program updates its copies of some of them when it acts.
type numbers struct {
	Term      uint64 `json:"term"`
	Vote      uint64 `json:"vote"`
	Last      uint64 `json:"last"`
	Durable   uint64 `json:"durable"`
	Committed uint64 `json:"committed"`
	Round     uint64 `json:"round"`
	Successor uint64 `json:"successor"`
	MayLead   bool   `json:"may_lead"`
}

// equal reports whether s has these numbers, and no changed list.
func (s state) equal(n numbers) bool {
	return s.numbers == n && s.Voters == nil && s.Peers == nil && s.Terms == nil
}

// changes returns the state for a program that knows told, and brings told up to date.
func (a *algorithm) changes(told *state) state {
	last, _ := a.Log.Last()
	s := state{
		Term: a.Term(), Vote: a.Vote(), Last: last, Durable: a.Log.Durable(), Committed: a.Log.Committed(),
		Round: a.Round(), Successor: a.Successor(), MayLead: a.Members.MayLead(),
	}
	told.numbers = s.numbers
	s.Voters = changed(&told.Voters, a.Members.Voters())
	s.Peers = changed(&told.Peers, a.Members.Peers())
	if !stillDescribe(told.Terms, a.Log) {
		s.Terms = changed(&told.Terms, termsOf(a.Log))
	}
	return s
}

// changed returns nil if the program knows a list. Otherwise it records and returns a copy, which is never nil.
func changed[T comparable](told *[]T, now []T) []T {
	if *told != nil && slices.Equal(*told, now) {
		return nil
	}
	*told = append([]T{}, now...)
	return *told
}

// stillDescribe reports whether runs are those of the log. Two logs with the same term at an index are equal up to
// there, so three entries decide it.
func stillDescribe(runs [][2]uint64, log *replicated.Log) bool {
	if len(runs) == 0 {
		return false
	}
	begins := func(run [2]uint64) bool {
		term, found := log.Term(run[0])
		return found && term == run[1]
	}
	_, lastTerm := log.Last()
	newest := runs[len(runs)-1]
	return lastTerm == newest[1] && begins(newest) && begins(runs[0])
}

// termsOf finds the runs from the end, because the log's beginning may be compacted meanwhile.
func termsOf(log *replicated.Log) (runs [][2]uint64) {
	last, _ := log.Last()
	for end := int(last); end >= 0; {
		term, found := log.Term(uint64(end))
		if !found {
			break
		}
		first := sort.Search(end, func(i int) bool {
			t, found := log.Term(uint64(i))
			return found && t == term
		})
		runs = append(runs, [2]uint64{uint64(first), term})
		end = first - 1
	}
	slices.Reverse(runs)
	return runs
}
