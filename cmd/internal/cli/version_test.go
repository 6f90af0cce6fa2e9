package cli

import (
	"strings"
	"testing"
)

func TestOnlyABuildFromACheckoutAddsToItsVersion(t *testing.T) {
	t.Cleanup(func() { version, commit = "", "" })
	for given, want := range map[string]string{"": "quorate v1\n", "abc": "quorate v1\ncommit: abc\nfeature level: 6\n"} {
		version, commit = "v1", given
		var out strings.Builder
		cmd := NewVersion(6)
		cmd.SetOut(&out)
		cmd.Run(cmd, nil)
		if out.String() != want {
			t.Errorf("got %q, want %q", &out, want)
		}
	}
}
