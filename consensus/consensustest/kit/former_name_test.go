package kit

import (
	"slices"
	"testing"
)

func TestRenamedCaseMatchesItsReleasedName(t *testing.T) {
	got := slices.DeleteFunc(Cases(), func(c Case) bool { return !c.matches("acknowledged is on disk") })
	if len(got) != 1 || got[0].Number != 11 {
		t.Errorf("got cases %v, want one with number 11", got)
	}
}
