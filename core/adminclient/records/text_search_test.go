package records

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
)

func TestSearchFindsTheText(t *testing.T) {
	const escaped = `{"name":"M\u00fcller","path":"a\/b","firm":"R\u0026D","id":7}`
	for _, tt := range []struct{ stored, text, match, marked string }{
		{escaped, "MÜLLER", "", `M\u00fcller`},
		{escaped, "MÜLLER", "case", ""},
		{escaped, "a/b", "case", `a\/b`},
		{escaped, "R&D", "", `R\u0026D`},
		{escaped, `  "id": 7`, "", `"id":7`},
		{escaped, `name": "Müller", "pa`, "", `name":"M\u00fcller","pa`},
		{escaped, `"name": "M\u00fcller"`, "", `"name":"M\u00fcller"`},
		{escaped, `"id": 8`, "", ""},
		{escaped, "c3 bc", "hex", ""},
		{"\x00\x00\x00\x00\"" + escaped, "R&D", "", `R\u0026D`},
		{"{\n \"id\" : 7\n}", `"id":7`, "", `"id" : 7`},
		{`{"a": [1, 2]}`, `{"a":[1,2]}`, "equals", `{"a": [1, 2]}`},
		{`{"a": [1, 2]}`, `[1,2]`, "equals", ""},
		{`["\ud83d\uDE00"]`, "😀", "", `\ud83d\uDE00`},
		{`"say \"hi\" in C:\\temp"`, `"hi" in C:\temp`, "", `\"hi\" in C:\\temp`},
		{`["a,b","NewYork\n"]`, "a, b", "", ""},
		{`["a,b","NewYork\n"]`, "New York", "", ""},
		{`["\\u00fc"]`, "ü", "", ""},
		{`not JSON: \u00fc`, "ü", "", ""},
		{`["\ud83d\u00fc\u00\`, "ü", "", `\u00fc`},
		{"Mu\u0308ller", "Müller", "equals", "Mu\u0308ller"},
		{"a\tb", `a\tb`, "", "a\tb"},
		{`["` + strings.Repeat(`\n`, foldBytes-4) + `R\u0026D"]`, "R&D", "", `R\u0026D`},
	} {
		m, err := Query{Text: tt.text, Match: tt.match}.Compile()
		if err != nil {
			t.Fatal(err)
		}
		e, _ := m.Find(&Record{Value: []byte(tt.stored)})
		if got := string(e.Value.Bytes[e.Value.MatchFrom:e.Value.MatchTo]); got != tt.marked {
			t.Errorf("%s in %.70s: marked %q, want %q", tt.text, tt.stored, got, tt.marked)
		}
		_, inKey := m.Find(&Record{Key: []byte(tt.stored)})
		_, inHeader := m.Find(&Record{Headers: Headers{1, kbin.AppendVarintString(kbin.AppendVarintString(nil, "h"), tt.stored)}})
		if want := tt.marked != ""; inKey != want || inHeader != want {
			t.Errorf("%s in %.70s: found in a key: %t, in a header: %t", tt.text, tt.stored, inKey, inHeader)
		}
	}
}

func FuzzSearch(f *testing.F) {
	f.Add([]byte(`{"a": "\ud83d\ude00\u00fc"}`), `a":"😀`)
	f.Fuzz(func(t *testing.T, stored []byte, text string) {
		m, err := Query{Text: text}.Compile()
		if err != nil {
			return
		}
		if at, length := m.find(stored); at >= 0 && (length <= 0 || at+length > len(stored)) {
			t.Errorf("the match has %d bytes at %d", length, at)
		}
	})
}
