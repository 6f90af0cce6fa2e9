package producer

import (
	"encoding/hex"
	"testing"

	"github.com/quorate/quorate/protocol/record"
)

func TestTransactionIndexFormat(t *testing.T) {
	a := AbortedTransaction{ProducerID: 7, First: 1, Last: 2, LastStable: 3}
	data := EncodeAborted([]AbortedTransaction{a})
	if got, want := hex.EncodeToString(data), "0000"+"0000000000000007"+"0000000000000001"+"0000000000000002"+"0000000000000003"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if got, err := DecodeAborted(data); err != nil || got != a {
		t.Errorf("decoded %+v, %v", got, err)
	}
	data[1]++
	if _, err := DecodeAborted(data); err == nil {
		t.Error("an unknown version was accepted")
	}
}

func TestPlausibleIndexEntries(t *testing.T) {
	for a, want := range map[AbortedTransaction]bool{
		{Last: 5}:                          true,
		{First: 4, Last: 5, LastStable: 6}: true,
		{Last: 4}:                          false,
		{First: -1, Last: 5}:               false,
		{First: 5, Last: 5}:                false,
		{Last: 5, LastStable: -1}:          false,
		{Last: 5, LastStable: 7}:           false,
	} {
		if got := a.Follows(4); got != want {
			t.Errorf("%+v after a marker at 4: got %v, want %v", a, got, want)
		}
	}
}

func TestIndexEntryMatchesOnlyItsAbortMarker(t *testing.T) {
	a, elsewhere := AbortedTransaction{ProducerID: 7}, abortOf(7, 0, 0)
	elsewhere.SetBaseOffset(1)
	if !a.EndedBy(abortOf(7, 0, 0)) {
		t.Error("its own marker does not match")
	}
	for name, b := range map[string]record.Batch{
		"no batch":         nil,
		"another offset":   elsewhere,
		"another producer": abortOf(8, 0, 0),
		"a commit":         record.NewMarker(record.Marker{Type: record.Commit}, 7, 0, 1000),
	} {
		if a.EndedBy(b) {
			t.Errorf("%s matches", name)
		}
	}
}
