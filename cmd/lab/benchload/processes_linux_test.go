package benchload

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/test/must"
)

// idleProcess starts a child, and returns its id and a function that ends it.
func idleProcess(t *testing.T) (pid int, end func()) {
	t.Helper()
	cmd := exec.Command("cat")
	stdin, err := cmd.StdinPipe()
	must.NoError(t, err)
	stdout, err := cmd.StdoutPipe()
	must.NoError(t, err)
	must.NoError(t, cmd.Start())
	end = sync.OnceFunc(func() {
		must.NoError(t, stdin.Close())
		must.NoError(t, cmd.Wait())
	})
	t.Cleanup(end)
	// Once it echoes, it has memory of its own.
	_, err = stdin.Write([]byte{0})
	must.NoError(t, err)
	_, err = stdout.Read([]byte{0})
	must.NoError(t, err)
	return cmd.Process.Pid, end
}

func TestServerThatExitsIsLeftOut(t *testing.T) {
	stays, _ := idleProcess(t)
	exits, end := idleProcess(t)
	begun, err := usageAtStart([]int{stays, exits})
	must.NoError(t, err)
	end()
	ended, err := usageOf([]int{stays, exits})
	must.NoError(t, err)

	var out strings.Builder
	between(begun, ended, 1).print(&out)
	want := fmt.Sprintf("at most (pids %d)\nwarning: server processes that have exited are not measured (pids %d)\n", stays, exits)
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, want it to end in %q", &out, want)
	}
}

func TestProcessNamedTwiceCountsOnce(t *testing.T) {
	child, _ := idleProcess(t)
	now, err := usageOf([]int{child, os.Getpid(), os.Getpid()})
	must.NoError(t, err)
	if got, want := between(now, now, 1).PIDs, []int{os.Getpid(), child}; !slices.Equal(got, want) {
		t.Errorf("measured %v, want %v", got, want)
	}
}

func TestRunWithoutItsServerProcessIsRefused(t *testing.T) {
	pid, end := idleProcess(t)
	end()
	c := workload(sinkFor(t))
	c.Rate, c.Duration, c.ServerPIDs = 10, time.Minute, []int{pid}
	_, err := Produce(t.Context(), c)
	want := fmt.Sprintf("--server-pid names no running process (%d)", pid)
	if err == nil || !strings.Contains(clienterror.Reason(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
