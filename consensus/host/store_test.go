package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/test/must"
)

// storeKey is the variable that puts fileBackend on a store. It names a directory, in which a file makes the call of its
// name fail.
const storeKey = "FILE_BACKEND_STORE"

func withStore(capabilities ...consensus.Capability) []consensus.Capability {
	if os.Getenv(storeKey) != "" {
		return append(capabilities, consensus.CapExternalStore)
	}
	return capabilities
}

func outageOf(call string) error {
	if dir := os.Getenv(storeKey); dir != "" {
		if _, err := os.Stat(filepath.Join(dir, call)); err == nil {
			return consensus.StoreRefusing.Wrap(fmt.Errorf("%w:\n\t%s was refused", consensus.ErrStoreUnreachable, call))
		}
	}
	return nil
}

func (b *fileBackend) StoreProblem() error { return outageOf("health") }

func (g *fileGroup) Retire() error {
	if dir := os.Getenv(storeKey); dir != "" {
		return errors.Join(g.Destroy(), os.WriteFile(filepath.Join(dir, "retired"), nil, 0o600))
	}
	return g.Destroy()
}

// store is the directory of storeKey.
type store string

func onStore(t *testing.T, failing ...string) (Spec, store) {
	t.Helper()
	spec, s := patientWithDeaths(specIn(t.TempDir())), store(t.TempDir())
	spec.Env = map[string]string{storeKey: string(s)}
	for _, call := range failing {
		s.fail(t, call)
	}
	return spec, s
}

func (s store) fail(t *testing.T, call string) {
	must.NoError(t, os.WriteFile(filepath.Join(string(s), call), nil, 0o600))
}

func (s store) mend(call string) error { return os.Remove(filepath.Join(string(s), call)) }

func TestLaunchWaitsForTheStoreOnlyIfAsked(t *testing.T) {
	spec, s := onStore(t, "start", "open")
	if _, err := Launch(t.Context(), spec, discard()); !errors.Is(err, consensus.ErrStoreUnreachable) || consensus.StoreProblemKindOf(err) != consensus.StoreRefusing {
		t.Fatalf("got %v, want the outage with its kind", err)
	}
	var reasons []string
	spec.AwaitStore, spec.Supervision.LaunchAttempts = true, 1
	spec.Retrying = func(reason error) {
		reasons = append(reasons, reason.Error())
		words := strings.Fields(reason.Error())
		must.NoError(t, s.mend(words[len(words)-3]))
	}
	h := launch(t, spec)
	leader(t, h, 0)
	if len(reasons) != 2 || reasons[0] != "the store is unreachable: start was refused" || h.Health().StoreProblem != "" {
		t.Errorf("it waited because %q, and its health is %+v", reasons, h.Health())
	}
}

func TestAnOutageOfTheStoreIsNoCrash(t *testing.T) {
	spec, s := onStore(t)
	h := launch(t, spec)
	first := leader(t, h, 0)
	awaitProblem := func(want string) {
		t.Helper()
		must.Eventually(t, "the problem "+want, func() bool {
			got := h.Health()
			if want == "" {
				return got.StoreProblem == "" && got.StoreProblemKind == ""
			}
			return strings.HasSuffix(got.StoreProblem, want) && got.StoreProblemKind == consensus.StoreRefusing
		})
	}
	s.fail(t, "health")
	awaitProblem("health was refused")
	must.NoError(t, s.mend("health"))
	awaitProblem("")

	s.fail(t, "open")
	h.Restart(errors.New("as ordered"))
	awaitProblem("open was refused")
	waiting := h.Health().PID
	must.NoError(t, s.mend("open"))
	leader(t, h, first.Term)
	awaitProblem("")
	if health := h.Health(); health.PID != waiting || health.Restarts != 1 {
		t.Errorf("process %d waited, and then the health is %+v", waiting, health)
	}
}

func TestNoStandInStartsOnAStore(t *testing.T) {
	spec, _ := onStore(t)
	spec.StandIn = true
	if _, err := Launch(t.Context(), spec, discard()); !errors.Is(err, ErrLiveStore) {
		t.Errorf("got %v, want %v", err, ErrLiveStore)
	}
	if files, err := os.ReadDir(spec.Start.DataDir); err != nil || len(files) > 0 {
		t.Errorf("the backend was started, and wrote %v (%v)", files, err)
	}
	spec.Env = nil
	leader(t, launch(t, spec), 0)
}

func TestOnlyAnEndedLogIsRetired(t *testing.T) {
	spec, s := onStore(t)
	h := launch(t, spec)
	must.NoError(t, h.OpenGroup(t.Context(), consensus.GroupSpec{ID: 2, Mode: consensus.OpenBootstrap}))
	must.NoError(t, h.DestroyGroup(t.Context(), 2))
	if s.mend("retired") == nil {
		t.Error("DestroyGroup has retired the log")
	}
	for _, id := range []consensus.GroupID{2, consensus.Metadata} { // one is no longer open, and one is the Spec's
		must.NoError(t, h.RetireGroup(t.Context(), id))
		if err := s.mend("retired"); err != nil {
			t.Errorf("group %d was not retired: %v", id, err)
		}
	}
}

func TestRepeatedReasonIsShownOnce(t *testing.T) {
	if got := oneLine("failed to connect:\n\tdb:1: refused\n\tdb:1: refused\n\tdb:2: refused"); got != "failed to connect: db:1: refused db:2: refused" {
		t.Errorf("got %q", got)
	}
}
