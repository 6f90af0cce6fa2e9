//go:build integration

package console

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/executable"
)

var (
	binary      string
	screenshots = flag.String("screenshots", "", "save pictures of the pages in this `directory`")

	workDir string         // removed when the tests end
	closers []func() error // of what the tests share
)

// patience bounds one step of a test.
const patience = lab.Slack * 12 * time.Second

func TestMain(m *testing.M) {
	flag.Parse()
	executable.MainWithDir(&binary, &workDir, func() int { return run(m) })
}

func run(m *testing.M) int {
	var err error
	code := m.Run()
	if code == 0 && flag.Lookup("test.run").Value.String() == "" && flag.Lookup("test.skip").Value.String() == "" {
		err = walked.checkComplete()
	}
	for _, stop := range slices.Backward(closers) {
		err = errors.Join(err, stop())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// step returns the context for one step of a test. It also works during the test's cleanup.
func step(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), patience)
	t.Cleanup(cancel)
	return ctx
}

// need returns the path of a program. If there is none, it skips the test, except under CI.
func need(t *testing.T, program string) string {
	t.Helper()
	path, err := exec.LookPath(program)
	if err != nil && os.Getenv("CI") != "" {
		t.Fatalf("%s is missing; apt-get install %[1]s", program)
	} else if err != nil {
		walked.excuse()
		t.Skipf("SKIPPED: %s is missing; apt-get install %[1]s", program)
	}
	return path
}
