package backup

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/creack/pty"
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/test/must"
)

func TestWhatMayMeanMonths(t *testing.T) {
	for want, all := range map[bool][]string{
		true:  {"1m", "12m", "6 m", "1.5m", "1m15d", "2w1m"},
		false: {"1min", "5 minutes", "1h30m", "1m0s", "2m30s", "500ms", "30d", "PT1M", "pt1m", "0"},
	} {
		for _, text := range all {
			var k keepFlag
			if err := k.Set(text); err != nil || k.mayMeanMonths() != want {
				t.Errorf("%s: got %t, %v", text, !want, err)
			}
		}
	}
}

func TestKeepAsksOnlyOnATerminal(t *testing.T) {
	for name, tt := range map[string]struct {
		typed                  string // empty without a terminal
		dryRun, asks, proceeds bool
	}{
		"a script":  {proceeds: true},
		"yes":       {typed: "yes\n", asks: true, proceeds: true},
		"enter":     {typed: "\n", asks: true},
		"a dry run": {typed: "\n", dryRun: true, proceeds: true},
	} {
		var k keepFlag
		var said bytes.Buffer
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		cmd.SetErr(&said)
		if cmd.SetIn(strings.NewReader("")); tt.typed != "" {
			keyboard, terminal, err := pty.Open()
			must.NoError(t, err)
			t.Cleanup(func() { keyboard.Close(); terminal.Close() })
			cmd.SetIn(terminal)
			io.WriteString(keyboard, tt.typed)
		}
		must.NoError(t, k.Set("1m"))
		err := k.confirm(cmd, tt.dryRun)
		if got := said.String(); (err == nil) != tt.proceeds || !strings.Contains(got, "minutes, not months") || strings.Contains(got, "older than 1m0s?") != tt.asks {
			t.Errorf("%s: said %q, and returned %v", name, got, err)
		}
	}
}
