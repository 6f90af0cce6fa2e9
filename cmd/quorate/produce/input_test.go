package produce

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSources(t *testing.T) {
	const limit = 1 << 20
	long := strings.Repeat("x", limit)
	linesOf := func(r io.Reader) source { return linesOf(r, limit) }
	tests := []struct {
		name    string
		source  source
		want    []string
		wantErr string
	}{
		{"values as they are", valuesOf([]string{"a", "", "b\nc"}), []string{"a", "", "b\nc"}, ""},
		{"lines", linesOf(strings.NewReader("a\n\nb\r\nc")), []string{"a", "", "b", "c"}, ""},
		{"lines as Notepad saves them", linesOf(strings.NewReader("\ufeffa\r\n\ufeffb\r\n")), []string{"a", "\ufeffb"}, ""},
		{"lines as PowerShell saves them", linesOf(strings.NewReader("\xff\xfe\xe4\x00\r\x00\n\x00b\x00")), []string{"ä", "b"}, ""},
		{"binary lines", linesOf(strings.NewReader("\xff\x00\xe4\n\xff\xfe\x00\n")), []string{"\xff\x00\xe4", "\xff\xfe\x00"}, ""},
		{"Latin-1 after a mark", linesOf(strings.NewReader("\ufeff\xe4")), []string{"\xe4"}, ""},
		{"empty input", linesOf(strings.NewReader("")), nil, ""},
		{"a long line", linesOf(strings.NewReader("a\n" + long + "\n")), []string{"a"}, "line 2 of the input is longer than 1 MiB, the limit of this command"},
		{"the longest line", linesOf(strings.NewReader(long[1:] + "\n")), []string{long[1:]}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var got []string
			err := tt.source(t.Context(), func(v string) { got = append(got, v) })
			if tt.wantErr == "" && err != nil || tt.wantErr != "" && (err == nil || err.Error() != tt.wantErr) {
				t.Errorf("got error %v, want %q", err, tt.wantErr)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

// An idle terminal delays neither a line shorter than a byte order mark, nor an interrupt.
func TestLinesInterrupted(t *testing.T) {
	terminal, keyboard := io.Pipe()
	defer keyboard.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	go func() { _, _ = keyboard.Write([]byte("a\n")) }() // the reader has started
	var got []string
	err := linesOf(terminal, maxLine)(ctx, func(v string) {
		got = append(got, v)
		interrupt()
	})
	if err != nil || len(got) != 1 || got[0] != "a" {
		t.Errorf("got %q, %v, want the one typed line", got, err)
	}
}

func TestRecord(t *testing.T) {
	tests := []struct {
		name       string
		parser     recordParser
		line       string
		key, value string
		noKey      bool
		partition  int32
	}{
		{name: "a value", parser: recordParser{}, line: "k:v", value: "k:v", noKey: true},
		{name: "a fixed key", parser: recordParser{partition: 2, key: "k"}, line: "v", key: "k", value: "v", partition: 2},
		{name: "key and value", parser: recordParser{delimiter: ":"}, line: "k:v:w", key: "k", value: "v:w"},
		{name: "an empty key", parser: recordParser{delimiter: ":"}, line: ":v", value: "v"},
		{name: "no delimiter in the line", parser: recordParser{delimiter: ":"}, line: "v", value: "v", noKey: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := tt.parser.record(tt.line)
			if string(r.Key) != tt.key || string(r.Value) != tt.value || (r.Key == nil) != tt.noKey || r.Partition != tt.partition {
				t.Errorf("got key %q (nil: %v), value %q, partition %d", r.Key, r.Key == nil, r.Value, r.Partition)
			}
		})
	}
}

func TestUnescape(t *testing.T) {
	for typed, want := range map[string]string{`\t`: "\t", `\x1f\xFF`: "\x1f\xff", `\\t`: `\t`, `\`: `\`, `\|`: `\|`, `::`: `::`} {
		if got := unescape(typed); got != want {
			t.Errorf("%s: got %q, want %q", typed, got, want)
		}
	}
}
