package host

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

func wantText(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v\nwant %q", err, text)
		}
	}
}

func TestFailedStartsAreExplained(t *testing.T) {
	slow.Test(t)
	for _, tt := range []struct {
		name, script string
		code         int
		want         string
	}{
		{"only a banner", "echo engine 3.1; echo", 78, `(exit status 0); its stdout ends with "engine 3.1", which is not a handshake line`},
		{"a banner and a crash", "printf loading; echo oops >&2; exit 3", 1, `"loading", which is not a handshake line; it said: oops`},
		{"another go-plugin", "echo banner; echo '2|1|unix|/x|grpc|'", 78, `begins its handshake with "2|1" instead of "1|1"`},
		{"no version", "echo '1||unix|/x|grpc|'", 78, `begins its handshake with "1|"`},
		{"another network", "echo '1|1|pipe|/x|grpc|'", 78, "invalid address"},
		{"no certificate", "echo '1|1|unix|/x|grpc|'", 78, "no valid certificate"},
		{"not gRPC", "echo '1|1|unix|/x'", 78, "instead of grpc"},
		{"no plugin", "true", 78, "(exit status 0), and printed nothing"},
		{"no newline on stderr", "printf oops >&2; exit 3", 1, "(exit status 3); it said: oops"},
		{"unknown runtime", "printf 'Error: oops\\n at main\\nv22\\n' >&2; exit 1", 1, "\nError: oops\n at main\n"},
		{"logged stack", `printf '%s\n' '{"@level":"error","@message":"bug","stack":"outer\ninner"}' >&2; exit 70`, 1, "outer\ninner"},
		{"segmentation fault", "ulimit -c 0; kill -SEGV $$", 1, "signal: segmentation fault"},
		{"newer processor", "ulimit -c 0; kill -ILL $$", 78, "this machine's processor"},
		{"replaced during its start", `echo >>"$0"` + "\n" + servePlugin, 1, "is being written or replaced"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			spec := script(t, tt.script)
			spec.Supervision.LaunchAttempts = 1
			_, err := Launch(t.Context(), spec, discard())
			wantText(t, WithTraceback(err), spec.Path, tt.want)
			if exit, ok := errors.AsType[*ExitError](err); !ok || exit.Code != tt.code || strings.Contains(exit.Reason, "\n") {
				t.Errorf("got %#v, want one line and code %d", err, tt.code)
			}
		})
	}
}

func TestPanicAtStartHasItsTraceback(t *testing.T) {
	t.Parallel()
	spec := patientWithDeaths(with(t, map[string]any{"start_error": "panic"}))
	spec.Supervision.LaunchAttempts = 1
	_, supervised := Launch(t.Context(), spec, discard())
	_, bare := LaunchBare(t.Context(), spec, discard())
	for _, err := range []error{supervised, bare} {
		wantText(t, WithTraceback(err), "panic: as ordered", "panicBelow", "(*fileBackend).Start")
	}
}

func TestUnansweredCallsEnd(t *testing.T) {
	slow.Test(t)
	shell := func(script string) func(*Spec) {
		return func(s *Spec) { s.Name, s.Path, s.Args = External, "/bin/sh", []string{"-c", script} }
	}
	for want, change := range map[string]func(*Spec){
		"no handshake line":     func(s *Spec) { s.Name, s.Path, s.Args = External, "/bin/sleep", []string{"1000"} },
		`ends with "y", which`:  shell("exec yes"),
		`ends with "\x00\x00`:   shell("exec cat /dev/zero"),
		"without ending the":    shell("printf '1|1|unix|/x|grpc|'; exec sleep 1000"),
		"answer ValidateConfig": func(s *Spec) { s.Start.Options = []byte(`{"mute": true}`) },
		"answer Start":          func(s *Spec) { s.Start.Options = []byte(`{"start_error": "hang"}`) },
		"answer OpenGroup":      func(s *Spec) { s.Groups[0].Name = orderHold },
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			spec := patientWithDeaths(specIn(t.TempDir()))
			change(&spec)
			spec.Supervision.LaunchAttempts, spec.Supervision.StartTimeout = 1, 50*time.Millisecond
			must.Eventually(t, want, func() bool {
				spec.Supervision.StartTimeout *= 2 // on a slow machine an earlier step times out
				_, err := Launch(t.Context(), spec, discard())
				return err != nil && strings.Contains(err.Error(), want)
			})
		})
	}
}

func TestFloodOnStderrIsCutShort(t *testing.T) {
	t.Parallel()
	const flood = 10 * logBurstBytes
	spec := script(t, `yes "$1" | head -n 10240 >&2; echo the cause >&2; exit 78`)
	spec.Args = []string{strings.Repeat("x", flood/10240)}
	var log bytes.Buffer
	_, _, err := Describe(t.Context(), spec, slog.New(slog.NewTextHandler(&log, nil)))
	wantText(t, err, "it said: the cause")
	if log.Len() > flood/2 || !strings.Contains(log.String(), "lines were dropped") {
		t.Errorf("%d bytes were logged, want fewer and a warning", log.Len())
	}
}

func TestSocketsAvoidAnUnusableTemporaryDirectory(t *testing.T) {
	spec := specIn(t.TempDir())
	spec.RunDir += strings.Repeat("/deep", 20)
	for _, unusable := range []string{os.DevNull, spec.RunDir} {
		t.Setenv("TMPDIR", unusable)
		_, _, describeErr := Describe(t.Context(), spec, discard())
		dir, err := SocketDir("test-")
		must.NoError(t, describeErr, err, os.Remove(dir))
	}
}
