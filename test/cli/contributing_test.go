//go:build integration

package cli

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

//test:long
func TestCommandsForContributors(t *testing.T) {
	page := read(t, filepath.Join(repository, ".github/CONTRIBUTING.md"))
	lines := regexp.MustCompile(`(?m)^go test .*`).FindAllString(page, -1)
	if len(lines) == 0 {
		t.Fatal("the page shows no go test")
	}
	passed := regexp.MustCompile(`(?m)^ok\s+\S+\s+\S+$`) // and not "[no tests to run]"
	for _, line := range lines {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", line)
		cmd.Dir = repository
		if out, err := cmd.CombinedOutput(); err != nil || !passed.Match(out) {
			t.Errorf("%s: %v\n%s", line, err, out)
		}
	}
}
