package statestore

import (
	"testing"

	"github.com/quorate/quorate/protocol/grouplag"
)

func TestLag(t *testing.T) {
	s := State{Start: 10, Ranges: []Range{{10, 11, 2, 0}, {12, 14, 0, 0}, {20, 29, 0, 0}}}
	for end, want := range map[int64]int64{5: 0, 10: 0, 13: 2, 25: 7, 40: 17} {
		if got := s.Position().In(grouplag.Log{End: end}).Records; got != want {
			t.Errorf("with the end at %d the lag is %d, want %d", end, got, want)
		}
	}
}

func TestCheck(t *testing.T) {
	for name, s := range map[string]State{
		"below the start": {Start: 5, Ranges: []Range{{4, 6, 1, 0}}}, "overlap": {Start: 0, Ranges: []Range{{0, 2, 1, 0}, {2, 3, 0, 0}}},
		"empty range": {Start: 0, Ranges: []Range{{3, 2, 1, 0}}}, "ranges without a start": {Start: NoStart, Ranges: []Range{{0, 0, 1, 0}}},
		"an unknown reason": {Ranges: []Range{{0, 0, 1, 3}}}, "a reason for a finished range": {Ranges: []Range{{0, 0, 0, Rejected}}},
	} {
		if s.Check() == nil {
			t.Errorf("%s: %+v is accepted", name, s)
		}
	}
}
