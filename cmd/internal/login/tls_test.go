package login

import (
	"testing"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
)

func TestTLSVariable(t *testing.T) {
	for value, want := range map[string]bool{
		"": false, "false": false, "FALSE": false, "0": false, " 0": false, "No": false, "OFF\n": false,
		"true": true, "TRUE ": true, "1": true, "yes": true, "on": true, "required": true, "flase": true,
	} {
		t.Setenv(cli.TLSVariable, value)
		var f TLSFlags
		f.Register(&cobra.Command{})
		if f.on != want {
			t.Errorf("%s=%q: TLS is on: %v, want %v", cli.TLSVariable, value, f.on, want)
		}
	}
}
