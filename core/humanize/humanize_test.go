package humanize

import "testing"

func TestPlural(t *testing.T) {
	for n, want := range []string{"0 records", "1 record", "2 records"} {
		if got := Plural(n, "record"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
