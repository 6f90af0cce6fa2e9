package configs

import (
	"cmp"
	"strings"
	"testing"
)

func TestParseArguments(t *testing.T) {
	for line, want := range map[string]string{
		"plugin,serve,solo":      `["plugin", "serve", "solo"]`,
		"--a=1,--b=2":            `["--a=1", "--b=2"]`,
		`[-n, 010, "a,b"]`:       `["-n", "010", "a,b"]`,
		"--peers a:1,b:2":        `refused ["--peers", "a:1,b:2"]`,
		"run --peers='a:1, b:2'": `refused ["run", "--peers=a:1, b:2"]`,
		"--peers=a:1,b:2":        `the plugin gets ["--peers=a:1", "b:2"]; write that list, or ["--peers=a:1,b:2"]`,
		"plugin serve solo":      `the plugin gets ["plugin serve solo"]; write that list, or ["plugin", "serve", "solo"]`,
	} {
		args, warning, err := ParseArguments(line)
		got := cmp.Or(warning, QuotedList(args))
		if err != nil {
			_, list, _ := strings.Cut(err.Error(), "write a list, ")
			got = "refused " + list
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
