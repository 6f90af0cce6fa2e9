//go:build integration

package security

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/executable"
	"github.com/quorate/quorate/test/must"
)

var (
	backends  = []string{"etcd-raft", "hashicorp-raft"}
	binary    string
	jars      = os.Getenv("QUORATE_JAVA_CLIENT")
	libraries string // where the Python and Node.js clients are installed
)

func TestMain(m *testing.M) {
	executable.MainWithDir(&binary, &libraries, func() int {
		for _, v := range os.Environ() { // a developer's profile must not redirect the commands
			if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "QUORATE_") {
				os.Unsetenv(name)
			}
		}
		return m.Run()
	})
}

// step returns the context for one step of a test.
func step(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// run runs a program and returns its standard output.
func run(t *testing.T, input string, command ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(step(t), command[0], command[1:]...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%q: %v\n%s%s", command, err, out, &stderr)
	}
	return string(out)
}

// need skips the test if a program is missing, except under CI.
func need(t *testing.T, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err == nil && (program != "java" || jars != "") {
		return
	}
	if os.Getenv("CI") != "" {
		t.Fatalf("%s or its Kafka client is missing", program)
	}
	t.Skipf("SKIPPED: %s or its Kafka client is missing; test/run.sh security installs them", program)
}

func java(t *testing.T, args ...string) []string {
	need(t, "java")
	return append([]string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", filepath.Join(jars, "*")}, args...)
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	must.NoError(t, err)
	return string(content)
}
