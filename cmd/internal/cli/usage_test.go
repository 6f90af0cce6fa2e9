package cli

import "testing"

func TestOneOf(t *testing.T) {
	if err := OneOf("output", "json", "table", "json", "yaml"); err != nil {
		t.Error(err)
	}
	err := OneOf("output", "xml", "table", "json", "yaml")
	if want := `--output is "xml", which is not table, json or yaml`; err == nil || err.Error() != want {
		t.Errorf("got %v, want %q", err, want)
	}
}
