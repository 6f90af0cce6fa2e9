package main

import (
	"strings"
	"testing"
)

// One run of TestSleeps fails with a probability of about 6 %, so 500 runs all but certainly find it.
func TestFindsASleepInPlaceOfACondition(t *testing.T) {
	var out strings.Builder
	err := run(t.Context(), []string{"-count=500", "-cpu=1h", "-wall=1h", "./testdata/sample"}, &out)
	if err == nil {
		t.Error("no error")
	}
	for _, want := range []string{"FLAKY TestSleeps", "the goroutine has not run", "1 of 2 tests passed, in 500 runs"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q; error %v:\n%s", want, err, &out)
		}
	}
}

func TestUnknownRuntimeIsRefused(t *testing.T) {
	if _, err := addDelays("func schedule() {\n}\nfunc other() {\n\texecute(gp, inheritTime)\n}\n"); err == nil || !strings.Contains(err.Error(), "schedule") {
		t.Errorf("got %v, want an error about schedule", err)
	}
}
