package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/quorate/quorate/core/node/configs"
)

type lazy string

func (l lazy) LogValue() slog.Value { return slog.StringValue(string(l)) }

func TestLogsEscapeNames(t *testing.T) {
	colours := regexp.MustCompile("\x1b\\[(0|2|9[123])m")
	for _, name := range []string{
		"a\x1b[2Kz", "a \x1b]0;title\az", `a \x1b[2Kz`, "a\r\nz", "a\tz", "a\x7fz", "a\u009b2Kz", "a\x9b2Kz", "a\u202ez", "a\u2028z", "a\U000e0041z",
	} {
		for _, format := range []string{"auto", "text", "json"} {
			var out strings.Builder
			log, err := NewLogger(configs.Log{Level: "info", Format: format}, &out, true)
			if err != nil {
				t.Fatal(err)
			}
			log.With("client_id", name).WithGroup(name).LogAttrs(t.Context(), slog.LevelWarn, name, //nolint:sloglint // as a plugin's line is relayed
				slog.String(name, name), slog.Any("error", errors.New(name)), slog.Any("quoted", fmt.Errorf("group %q", name)),
				slog.Any("list", []string{name}), slog.Any("map", map[string]any{name: name}), slog.Any("bytes", []byte(name)),
				slog.Any("lazy", lazy(name)), slog.Group(name, slog.String("member", name)))
			line := strings.TrimSuffix(colours.ReplaceAllString(out.String(), ""), "\n")
			if !utf8.ValidString(line) || strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }) || strings.Count(line, "z") < 10 {
				t.Errorf("%s format, name %q: got %q, want one line with every name and only printable characters", format, name, line)
			}
			if format != "json" || !utf8.ValidString(name) {
				continue
			}
			var fields map[string]any
			if err := json.Unmarshal([]byte(line), &fields); err != nil || fields["client_id"] != name {
				t.Errorf("got the client id %q, %v; want %q", fields["client_id"], err, name)
			}
		}
	}
}

func TestColouredLogKeepsOrdinaryValues(t *testing.T) {
	var out strings.Builder
	log, err := NewLogger(configs.Log{Level: "info", Format: "auto"}, &out, true)
	if err != nil {
		t.Fatal(err)
	}
	log.Info("joined", "group", "Zoë", "error", errors.New("no leader"), "replicas", []int32{1})
	if want := "joined \x1b[2mgroup=\x1b[0mZoë \x1b[2merror=\x1b[0m\"no leader\" \x1b[2mreplicas=\x1b[0m[1]\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, want it to end in %q", out.String(), want)
	}
}
