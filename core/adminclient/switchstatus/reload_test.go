package switchstatus

import (
	"slices"
	"testing"
)

func TestRefusedReloadsGiveEachReasonOnce(t *testing.T) {
	got := RefusedReloads{4: "b", 3: "", 2: "a", 1: "b"}.Lines()
	want := []string{
		"nodes 1,4 refused the last reload; correct this, and reload again: b",
		"node 2 refused the last reload; correct this, and reload again: a",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
