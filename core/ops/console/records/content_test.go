package records

import (
	"bufio"
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/adminclient/records"
)

// written shows spans with their escapes and remarks in angle brackets.
func written(spans []span) string {
	var out strings.Builder
	for _, s := range spans {
		if s.Class == escapeClass || s.Class == "absent" {
			s.Text = "<" + s.Text + ">"
		}
		out.WriteString(s.Text)
	}
	return out.String()
}

func TestInline(t *testing.T) {
	for _, c := range []struct{ content, as, want string }{
		{"", "", "<empty>"},
		{`null \n`, "", `null \n`},
		{"a\r\nb\u202ec\u200dd", "", `a<\r\n>b<\u202e>c<\u200d>d`},
		{"👩\u200d💻 \ufffd", "", "👩\u200d💻 \ufffd"},
		{"a\xff", "", "61 ff"},
		{"a\xff\x00", "text", `a<\xff\x00>`},
		{"ab", "hex", "61 62"},
	} {
		if got := written(inline(records.Clip{Bytes: []byte(c.content), Size: len(c.content)}, c.as)); got != c.want {
			t.Errorf("%q as %q: got %s, want %s", c.content, c.as, got, c.want)
		}
	}
	if got := written(inline(records.Clip{Bytes: []byte("b"), Skipped: 1, Size: 3}, "")); got != "<…>b<…>" {
		t.Errorf("got %s for a part", got)
	}
}

func FuzzIndentJSON(f *testing.F) {
	f.Add([]byte(` {"id":18446744073709551615,"id":[1e400 ,{ },[],"a\"],\\"],"":{"x":null}} `))
	f.Add([]byte(strings.Repeat("[", 5000) + strings.Repeat("]", 5000)))
	f.Fuzz(func(t *testing.T, b []byte) {
		var want bytes.Buffer
		if json.Compact(&want, b) != nil {
			return
		}
		indentJSON(b[:len(b)/2]) // a value that was cut
		text := written(indentJSON(b))
		if len(text) > 30*len(b) {
			t.Errorf("%d bytes became %d", len(b), len(text))
		}
		var got bytes.Buffer
		if err := json.Compact(&got, []byte(text)); !strings.Contains(text, `<\`) && (err != nil || got.String() != want.String()) {
			t.Errorf("got %s, %v", text, err)
		}
	})
}

func TestLineKeepsBytes(t *testing.T) {
	rec := &records.Record{Offset: 1<<53 + 1, Key: bytes.Repeat([]byte{0xff}, 20_000), Value: []byte("x" + strings.Repeat("€\"\n", 9000))}
	var line bytes.Buffer
	out := bufio.NewWriter(&line)
	writeRecord(out, "t", rec)
	out.Flush()
	var got struct {
		Offset, Value string
		Key           []byte `json:"key_base64"`
	}
	if err := json.Unmarshal(line.Bytes(), &got); err != nil || got.Offset != "9007199254740993" || got.Value != string(rec.Value) || !bytes.Equal(got.Key, rec.Key) {
		t.Errorf("got %.200s, %v", &line, err)
	}
}
