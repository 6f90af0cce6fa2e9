package login

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/parse"
)

func TestProfileAsPasted(t *testing.T) {
	t.Setenv("HOME", "/home/me")
	for content, want := range map[string]string{
		"\ufeffUser: “alice”\u00a0\r\ntls: yes\r\n": "map[tls:true user:alice]",
		"tls_ca: ~/ca\ntls-key: key\n":              "map[tls-ca:/home/me/ca tls-key:etc/key]",
		"tls: true\nuser:\u00a0alice\n":             "is not YAML",
		"user:\u00a0alice\n":                        "1 0 is not a profile",
		"tls: true\n\u00a0user: alice\n":            "2 0 unknown key",
		"```yaml\nuser: alice\n```\n":               "1 1 is not YAML",
		"user: a\nUSER: b\n":                        "2 0 user is set twice",
		"user: a\n---\nuser: b\n":                   "map[user:a] <nil> [{3 1 has a second YAML document",
		"user: caf\xe9\n":                           "expected UTF-8",
		"*secret\n":                                 "is not a profile",
		"secret: secret\n":                          "unknown key",
	} {
		var warnings []parse.Problem
		profile, problem := parseProfile([]byte(content), "etc", func(p parse.Problem) { warnings = append(warnings, p) })
		if got := fmt.Sprint(profile, problem, warnings); !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%q: got %s, want %s", content, got, want)
		}
	}
}
