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
)

var (
	binary      = os.Getenv("QUORATE_BINARY")
	screenshots = flag.String("screenshots", "", "save pictures of the pages in this `directory`")

	workDir string         // removed when the tests end
	closers []func() error // of what the tests share
)

// patience bounds one step of a test.
const patience = lab.Slack * 12 * time.Second

func TestMain(m *testing.M) {
	flag.Parse()
	if err := run(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(m *testing.M) (err error) {
	if binary == "" {
		return errors.New("QUORATE_BINARY is not set; run test/run.sh console")
	}
	if workDir, err = os.MkdirTemp("", "quorate-console-test-"); err != nil {
		return err
	}
	defer os.RemoveAll(workDir)
	if m.Run() == 0 && flag.Lookup("test.run").Value.String() == "" && flag.Lookup("test.skip").Value.String() == "" {
		err = walked.checkComplete()
	}
	for _, stop := range slices.Backward(closers) {
		err = errors.Join(err, stop())
	}
	return err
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
