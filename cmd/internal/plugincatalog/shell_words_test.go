package plugincatalog

import (
	"os/exec"
	"strings"
	"testing"
)

// A shell gets the original words back once the variables are set, and runs nothing before.
func TestRepeatAsksForSecrets(t *testing.T) {
	for _, tt := range []struct {
		shown      []string
		hint, want string
	}{
		{[]string{"./p?password=(hidden)"}, "the value of password", "[./p?password=a b]"},
		{[]string{"./p?n=1&url=(hidden)&m=2", "./q?url=(hidden)"}, "the value of url", "[./p?n=1&url=a b&m=2][./q?url=c]"},
		{[]string{"./p?a}b=(hidden)"}, "the value of the option", "[./p?a}b=a b]"},
		{[]string{"--env", "PGPASSWORD=(hidden)"}, "the value of PGPASSWORD", "[--env][PGPASSWORD=a b]"},
		{[]string{"./p", "--options", `{"password":"(hidden)"}`}, "the --options", "[./p][--options][{}]"},
	} {
		run := func(variables ...string) (string, error) {
			cmd := exec.CommandContext(t.Context(), "sh", "-c", "printf '[%s]' "+strings.Join(ShellWords(tt.shown), " "))
			cmd.Env = append([]string{"LC_ALL=C"}, variables...)
			out, err := cmd.CombinedOutput()
			return string(out), err
		}
		if got, err := run(); err == nil || !strings.Contains(got, "set it to "+tt.hint) {
			t.Errorf("%q without variables: got %q, %v; want a hint with %q", tt.shown, got, err, tt.hint)
		}
		if got, err := run("SECRET_1=a b", "SECRET_2=c", "OPTIONS={}"); err != nil || got != tt.want {
			t.Errorf("%q: got %q, %v; want %q", tt.shown, got, err, tt.want)
		}
	}
}
