package records

import (
	"bytes"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/quorate/quorate/core/adminclient/schemas"
)

func TestMatch(t *testing.T) {
	headers := kbin.AppendVarintString(kbin.AppendVarintString(nil, "Trace"), "t-9")
	long := strings.Repeat("é", foldBytes/2-2) + " Needle Müller \xff\x00"
	r := &Record{Key: []byte("Order-1"), Value: []byte(long), Headers: Headers{1, headers}}
	for q, want := range map[Query]bool{
		{Text: "nEEDLE"}: true, {Text: "MÜLLER"}: true, {Text: "n.edle"}: false, {Text: "é.*ü"}: false, {Text: "\xff"}: true,
		{Text: "needle", Match: "case"}: false, {Text: "Needle", Match: "case"}: true, {Text: "needle", In: "key"}: false,
		{Text: "order", In: "key"}: true, {Text: "order", In: "value"}: false,
		{Text: "Order", Match: "equals"}: false, {Text: "Order-1", Match: "equals"}: true,
		{Text: "trace", In: "header"}: true, {Text: "t-9", In: "header", Match: "equals"}: true, {Text: "Trace=t-9", Match: "equals"}: true,
		{Text: "0xFF 00", Match: "hex"}: true, {Text: "ff:01", Match: "hex"}: false,
	} {
		m, err := q.Compile()
		if err != nil {
			t.Fatal(err)
		}
		e, found := m.Find(r)
		if found != want {
			t.Errorf("%+v: got %t, want %t", q, found, want)
		}
		if q.Text == "nEEDLE" && (!bytes.HasPrefix(e.Value.Bytes, []byte("é")) || string(e.Value.Bytes[e.Value.MatchFrom:e.Value.MatchTo]) != "Needle") {
			t.Errorf("the excerpt is %q", e.Value.Bytes)
		}
	}
	for _, q := range []Query{{}, {Text: "f", Match: "hex"}, {Text: "a", In: "body"}, {Text: "a", Match: "regexp"}, {Text: long}} {
		if _, err := q.Compile(); err == nil {
			t.Errorf("%.20v is accepted", q)
		}
	}
}

func TestMatchInDecodedText(t *testing.T) {
	r := &Record{Value: []byte("\x00\x54raw"), Decoded: Decoded{Value: schemas.Reading{Text: []byte(`{"n":42}`), Form: schemas.Form{Kind: "Avro"}}}}
	const none = "no match"
	for q, want := range map[Query]string{
		{Text: `"n": 42`}: `"n":42`, {Text: "raw"}: "", {Text: "00 54", Match: "hex"}: "", {Text: "34 32", Match: "hex"}: none, {Text: "42", In: "key"}: none,
	} {
		m, err := q.Compile()
		if err != nil {
			t.Fatal(err)
		}
		got := none
		if e, found := m.Find(r); found && e.Value.Stored == len(r.Value) && e.Value.Form.Kind == "Avro" {
			got = string(e.Value.Bytes[e.Value.MatchFrom:e.Value.MatchTo])
		}
		if got != want {
			t.Errorf("%+v: got %q, want %q", q, got, want)
		}
	}
}
