package plugin

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/test/must"
)

// onScript returns a command, simulate or test-store, on a program that runs script for each request after hello. The
// script has the request in $line, and may call answer with fields. The program's only option, "word", is secret.
func onScript(t *testing.T, command, script string, flags ...string) *cobra.Command {
	t.Helper()
	const frame = `#!/bin/sh
answer() { printf '{"n":%%s%%s}\n' $n "${1:+,$1}"; }
n=1; read -r line; answer '"format":1,"name":"mine","version":"1","options":[{"name":"word","type":"secret"}],%s'
while read -r line; do n=$((n+1)); %s
done`
	dir := t.TempDir()
	cmd, kind := newTestStore(), `"kind":"store","max_value_bytes":65536`
	if command == "simulate" {
		cmd, kind = newSimulate(), `"kind":"algorithm","peer_protocol":1`
		flags = append(flags, "--shrink=false", "--diagrams", dir)
	}
	path := filepath.Join(dir, "program")
	must.NoError(t, os.WriteFile(path, fmt.Appendf(nil, frame, kind, script), 0o700))
	cmd.SetArgs(append(flags, path))
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	return cmd
}

func TestTestedProgramsShowNoSecrets(t *testing.T) {
	const secret, start = "hunter2-opensesame", "hunt"
	file := filepath.Join(t.TempDir(), "word")
	must.NoError(t, os.WriteFile(file, []byte(secret), 0o600))
	inline := `{"word":"` + secret + `"}`
	const fails = `answer '"error":"refused ` + secret + `"'`
	for name, test := range map[string]struct{ command, options, script string }{
		"an echoed request":    {"test-store", inline, `echo "$line"`},
		"a secret from a file": {"test-store", `{"word_file":"` + file + `"}`, `echo "$line"`},
		"an error of connect":  {"test-store", inline, fails},
		"a result":             {"test-store", inline, `case $line in *'"connect"'*) answer;; *) ` + fails + `;; esac`},
		"stderr":               {"test-store", inline, `printf hunter2 >&2; printf %s -opensesame >&2; exit 1`},
		"a shortened print":    {"test-store", inline, `printf '%0490d` + secret + `\n' 0; exit 1`},
		"a report":             {"simulate", inline, fails},
		"a logged event":       {"simulate", inline, `echo "$line" >&2; exit 1`},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := os.Create(filepath.Join(t.TempDir(), "output")) // several processes print at once
			must.NoError(t, err)
			defer out.Close()
			defer log.SetOutput(log.Writer())
			log.SetOutput(out)
			cmd := onScript(t, test.command, test.script, "--options", test.options)
			cmd.SetOut(out)
			cmd.SetErr(out)
			fmt.Fprintln(out, cmd.Execute())
			got, err := os.ReadFile(out.Name())
			must.NoError(t, err)
			if strings.Contains(string(got), start) || !strings.Contains(string(got), host.Hidden) {
				t.Errorf("want %s in place of the secret:\n%s", host.Hidden, got)
			}
		})
	}
}

func TestTestedProgramsLeaveNoProcess(t *testing.T) {
	for name, test := range map[string]struct {
		command, then string
		interrupted   bool
	}{
		"a wrong answer":       {"test-store", `answer '"what":1'; wait`, false},
		"the launcher exits":   {"simulate", `exit`, false},
		"Ctrl-C in simulate":   {"simulate", `wait`, true},
		"Ctrl-C in test-store": {"test-store", `wait`, true},
	} {
		t.Run(name, func(t *testing.T) {
			// The pipe ends once the grandchild, which holds it open, has ended.
			path := filepath.Join(t.TempDir(), "alive")
			must.NoError(t, syscall.Mkfifo(path, 0o600))
			cmd := onScript(t, test.command, `exec 3>`+path+`; sleep 120 & echo started >&3; `+test.then)
			cmd.SetOut(io.Discard)
			cmd.SetErr(io.Discard)
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			ended := make(chan error, 1)
			go func() { ended <- cmd.ExecuteContext(ctx) }()
			pipe, err := os.Open(path)
			must.NoError(t, err)
			defer pipe.Close()
			alive := bufio.NewReader(pipe)
			_, err = alive.ReadString('\n')
			must.NoError(t, err)
			if test.interrupted {
				interrupt()
			}
			if err := <-ended; err == nil {
				t.Error("the command has succeeded")
			}
			gone := make(chan error, 1)
			go func() {
				_, err := io.Copy(io.Discard, alive)
				gone <- err
			}()
			select {
			case err := <-gone:
				must.NoError(t, err)
			case <-time.After(30 * time.Second):
				t.Error("the program's child is still running")
			}
		})
	}
}
