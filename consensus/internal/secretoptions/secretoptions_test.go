package secretoptions

import (
	"os"
	"strings"
	"testing"
)

// schema has the forms that generators such as pydantic and schemars write.
var schema = Parse([]byte(`{
	"$defs": {"Login": {"properties": {"user": {}, "key": {"writeOnly": true}}, "allOf": [{"$ref": "#/$defs/Login"}]}},
	"properties": {
		"password": {"anyOf": [{"type": "string", "format": "password"}, {"type": "null"}]},
		"logins": {"items": {"$ref": "#/$defs/Login"}},
		"tokens": {"additionalProperties": {"writeOnly": true}},
		"own": {"writeOnly": true}, "own_file": {},
		"size": true
	}
}`))

func TestMask(t *testing.T) {
	for given, want := range map[string]string{
		`{"password":7,"size":9007199254740993}`: `{"password":"(hidden)","size":9007199254740993}`,
		`{"logins":[{"key":"x","user":"u"}]}`:    `{"logins":[{"key":"(hidden)","user":"u"}]}`,
		`{"tokens":{"a":"x"}}`:                   `{"tokens":{"a":"(hidden)"}}`,
		`{"passwd":"x"}`:                         `{"passwd":"(hidden)"}`,
		`{"password_file": "f"}`:                 `{"password_file": "f"}`,
		`{"password": "x`:                        Hidden,
	} {
		if got := schema.MaskJSON(given); got != want {
			t.Errorf("%s is shown as %s, want %s", given, got, want)
		}
	}
}

func TestResolve(t *testing.T) {
	home := t.TempDir()
	t.Chdir(home)
	t.Setenv("HOME", home)
	const fromFile = `{"password_file":"f"}`
	for _, tt := range []struct{ options, file, want string }{
		{fromFile, "\ufeff a \r\n", `{"password":" a "}`},
		{fromFile, "\xff\xfea\x00\r\x00\n\x00", `{"password":"a"}`},
		{fromFile, "\xfe\xff\x00a", `{"password":"a"}`},
		{fromFile, "a\nb\n", `{"password":"a\nb"}`},
		{fromFile, "a\x00", "save it as UTF-8"},
		{fromFile, "\xe4", "save it as UTF-8"},
		{fromFile, "\n", "is empty"},
		{fromFile, strings.Repeat("a", maxFileBytes+1), "larger than"},
		{`{"password_file":"~/f"}`, "a", `{"password":"a"}`},
		{`{"password_file":"~no-such-user/f"}`, "a", "~no-such-user/f does not exist"},
		{`{"password_file":"."}`, "", "regular file"},
		{`{"logins":[{"key_file":"f"}]}`, "a", `{"logins":[{"key":"a"}]}`},
		{`{"own_file": "f", "size_file": "f"}`, "a", `{"own_file": "f", "size_file": "f"}`},
		{`[`, "", `[`},
	} {
		if err := os.WriteFile("f", []byte(tt.file), 0o600); err != nil {
			t.Fatal(err)
		}
		r := schema.Resolve([]byte(tt.options))
		got := string(r.Options)
		if len(r.Problems) > 0 {
			got = r.Problems[0].Message
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s with the file %.20q: got %s, want %s", tt.options, tt.file, got, tt.want)
		}
	}
}

func TestRedactor(t *testing.T) {
	for secret, spellings := range map[string][]string{
		`ö"<'`:                          {`ö"<'`, `ö\"<'`, `\u00f6\"<'`, `ö\"\u003c'`, `ö"<\'`, `ö\\\"<'`, `%C3%B6%22%3C%27`},
		"postgres://me:p%40ss@db/log":   {"postgres://me:p%40ss@db/log", "p%40ss", "p@ss"},
		"host=db password='a b'":        {"a b"},
		"{\nfirst line\nsecond line\n}": {"second line"},
	} {
		for _, text := range spellings {
			if got := newRedactor([]string{secret, ""}).Replace("{" + text + "}"); got != "{"+Hidden+"}" {
				t.Errorf("the secret %q is shown as %s", secret, got)
			}
		}
	}
}
