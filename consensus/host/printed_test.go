package host

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/test/must"
)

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
	stdout := &firstLine{complete: make(chan struct{}), rest: s.stdout()}
	_, err := stdout.Write([]byte("the handshake\n" + strings.Repeat(strings.Repeat("x", 1000)+"\n", 2*logBurstBytes/1000)))
	must.NoError(t, err, stdout.Close())
	text := logged.String()
	if stdout.text() != "the handshake\n" || strings.Contains(text, "handshake") {
		t.Errorf("the first line is %q", stdout.text())
	}
	if len(text) > logBurstBytes*3/2 || !strings.Contains(text, "lines were dropped") {
		t.Errorf("the log has %d bytes, and ends with %q", len(text), text[len(text)-200:])
	}
}
