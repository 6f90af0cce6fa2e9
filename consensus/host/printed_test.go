package host

import (
	"bytes"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/test/must"
)

const someHandshake = "1|1|unix|/run/plugin1|grpc|MIIB"

// transcript is a log that a test can read while a host writes it.
type transcript struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *transcript) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *transcript) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func TestWhatAPluginPrintsIsLoggedWithoutItsSecrets(t *testing.T) {
	t.Parallel()
	const password = "hunter2hunter2"
	var logged transcript
	launchLogging(t, with(t, map[string]any{"print": password}), slog.New(slog.NewTextHandler(&logged, nil)))
	for _, want := range []string{
		`msg="plugin wrote to stdout" plugin=file line="os.Stdout has (hidden)"`,
		`msg="plugin wrote to stderr" plugin=file line="os.Stderr has (hidden)"`,
		`msg="plugin wrote to stdout" plugin=file line="descriptor 1 has (hidden)"`,
	} {
		must.Eventually(t, want, func() bool { return strings.Contains(logged.String(), want) })
	}
	if strings.Contains(logged.String(), password) {
		t.Errorf("the log shows the secret:\n%s", &logged)
	}
}

func TestStdoutSharesTheBudgetOfStderr(t *testing.T) {
	var logged transcript
	s := &stderrLog{log: slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug}))}
	stdout := newHandshakeFinder(s.stdout())
	flood := strings.Repeat(strings.Repeat("x", 1000)+"\n", 2*logBurstBytes/1000)
	_, err := stdout.Write([]byte(flood + someHandshake + "\n" + flood))
	must.NoError(t, err, stdout.Close())
	text := logged.String()
	if got := stdout.greeting().handshake; got != someHandshake {
		t.Errorf("the handshake is %q", got)
	}
	if len(text) > logBurstBytes*3/2 || !strings.Contains(text, "lines were dropped") {
		t.Errorf("the log has %d bytes, and ends with %q", len(text), text[len(text)-200:])
	}
}

func TestTheHandshakeIsFoundAmongOtherOutput(t *testing.T) {
	long := strings.Repeat(".", 5*maxLineBytes)
	for _, tt := range []struct {
		name, before string
		logged       []string
	}{
		{"nothing", "", nil},
		{"blank lines", "\n \r\n", nil},
		{"a banner", "engine 3.1\nready\n", []string{"engine 3.1", "ready"}},
		{"no newline", "loading", []string{"loading"}},
		{"a digit and no newline", "engine 3.1", []string{"engine 3.1"}},
		{"a table", "1|2|3|4|5|6\n1|", []string{"1|2|3|4|5|6", "1|"}},
		{"a very long line", long, []string{long[:maxLineBytes]}},
	} {
		for _, writeBytes := range []int{1, 7, 1 << 20} {
			var got []string
			f := newHandshakeFinder(&printed{to: &stderrLog{log: discard()}, take: func(line []byte) {
				if len(bytes.TrimSpace(line)) > 0 {
					got = append(got, string(line))
				}
			}})
			for part := range slices.Chunk([]byte(tt.before+someHandshake+"\n1|1|tcp|later"), writeBytes) {
				_, err := f.Write(part)
				must.NoError(t, err)
			}
			select {
			case <-f.complete:
			default:
				t.Errorf("%s in writes of %d: no handshake was announced", tt.name, writeBytes)
			}
			must.NoError(t, f.Close())
			if want := append(slices.Clone(tt.logged), "1|1|tcp|later"); f.greeting().handshake != someHandshake || !slices.Equal(got, want) {
				t.Errorf("%s in writes of %d: found %.40q and logged %.40q, want %.40q", tt.name, writeBytes, f.greeting().handshake, got, want)
			}
		}
	}
}

func TestOutputBeforeTheHandshakeIsLoggedWithoutSecrets(t *testing.T) {
	t.Parallel()
	const password = "hunter2hunter2"
	spec := script(t, `echo "stderr has $1" >&2
printf 'no newline{"@level":"warn","@message":"JSON has %s","in":{"depth":"%s"}}\n' "$1" "$1" >&2
echo "stdout has $1"; printf loading
`+servePlugin)
	spec.Args, spec.Start.Options = []string{password}, options(t, map[string]any{"print": password})
	var logged transcript
	h := launchLogging(t, spec, slog.New(slog.NewTextHandler(&logged, nil)))
	for _, want := range []string{
		`line="stderr has (hidden)"`, `line="no newline"`, `level=WARN msg="JSON has (hidden)"`, `line="stdout has (hidden)"`, "line=loading\n",
	} {
		must.Eventually(t, want, func() bool { return strings.Contains(logged.String(), want) })
	}
	stderr := h.first.proc.stderr
	if shown := logged.String() + strings.Join(append(stderr.last(), stderr.lastWords()...), "\n"); strings.Contains(shown, password) {
		t.Errorf("the secret is shown:\n%s", shown)
	}
}

func TestOutputOfAPluginThatNeverShakesHandsIsLogged(t *testing.T) {
	t.Parallel()
	spec := script(t, "echo first; echo second >&2; exit 78")
	spec.Start.Options = options(t, map[string]any{"print": "a secret"})
	var logged transcript
	_, _, err := Describe(t.Context(), spec, slog.New(slog.NewTextHandler(&logged, nil)))
	if text := logged.String(); err == nil || !strings.Contains(text, "line=first") || !strings.Contains(text, "line=second") {
		t.Errorf("got %v, and the log:\n%s", err, text)
	}
}

func TestAPluginThatNeverShakesHandsShowsNoSecret(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "url")
	writeFile(t, file, "hunter-in-a-file\n", 0o600)
	spec := script(t, "echo 'on db: hunter-inline hunter-in-a-url' >&2; cat "+file+"; exit 78")
	spec.Start.Options = options(t, map[string]any{"url_file": file, "api_token": "hunter-inline", "dsn": "pg://app:hunter-in-a-url@db/log"})
	var logged transcript
	_, _, err := Describe(t.Context(), spec, slog.New(slog.NewTextHandler(&logged, nil)))
	if shown := fmt.Sprint(err, &logged); strings.Contains(shown, "hunter") || !strings.Contains(shown, "on db: (hidden) (hidden)") {
		t.Errorf("got %s", shown)
	}
}

func TestWhatAPluginPrintsRightBeforeItsEndIsLogged(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"os.Stdout", "os.Stderr", "log", "slog"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			// With one thread, no other goroutine can pass the line on in time.
			spec := script(t, "export GOMAXPROCS=1\n"+servePlugin)
			spec.Start.Options = options(t, map[string]any{"last_words": way})
			var logged transcript
			_, err := LaunchBare(t.Context(), spec, slog.New(slog.NewTextHandler(&logged, nil)))
			if err == nil || !strings.Contains(logged.String(), "farewell") {
				t.Errorf("got %v, and the log:\n%s", err, &logged)
			}
		})
	}
}

func TestAPluginsNumbersKeepTheirDigits(t *testing.T) {
	t.Parallel()
	const line = `{"@message":"m","id":18446744073709551615,"index":1234567,"peers":[9007199254740993],"share":0.5}`
	var logged transcript
	s := &stderrLog{log: slog.New(slog.NewMultiHandler(slog.NewTextHandler(&logged, nil), slog.NewJSONHandler(&logged, nil)))}
	fmt.Fprintf(s, "%s\n%[1]s and more\n", line)
	for _, want := range []string{
		`id=18446744073709551615 index=1234567 peers=[9007199254740993] share=0.5`,
		`"id":18446744073709551615,"index":1234567,"peers":[9007199254740993],"share":0.5`,
		`and more`,
	} {
		if !strings.Contains(logged.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, &logged)
		}
	}
}
