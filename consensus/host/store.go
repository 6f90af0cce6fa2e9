package host

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
)

// ErrLiveStore is returned by Launch for a Spec.StandIn of a backend on an external store.
var ErrLiveStore = errors.New("its log is in an external store, which a copy of the replica must not reach")

const (
	// storePause is the time between two attempts to start a backend whose store is unreachable.
	storePause = 500 * time.Millisecond
	// maxProblemBytes bounds a plugin's reason, which health reports repeat for every node.
	maxProblemBytes = 500
)

// storePolicy says how the start of a backend treats an external store. The zero value fails at the first outage.
type storePolicy struct {
	refuse bool // see Spec.StandIn
	// waiting, if it is set, makes the start wait for the store. It is called with the reason before each pause, and
	// ends the wait with an error.
	waiting func(reason error) error
}

// call runs one step of a start. The process survives an outage of its store (rule E3), so only the call is repeated.
func (p storePolicy) call(ctx context.Context, step func() error) error {
	for {
		err := step()
		if p.waiting == nil || !errors.Is(err, consensus.ErrStoreUnreachable) {
			return err
		}
		if err := p.waiting(err); err != nil {
			return err
		}
		select {
		case <-time.After(storePause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// storePolicy returns the policy for the start of i.
func (i *instance) storePolicy() storePolicy {
	p := storePolicy{refuse: i.spec.StandIn}
	if i.spec.AwaitStore || i.host.opened.Load() {
		p.waiting = func(reason error) error {
			i.noteStore(reason.Error(), consensus.StoreProblemKindOf(reason))
			if i.spec.Retrying != nil && !i.host.opened.Load() {
				i.spec.Retrying(shortened{reason})
			}
			if i.host.waitsInVain(i) {
				return errRenewed
			}
			return nil
		}
	}
	return p
}

// noteStore records why the plugin cannot use its store, or "" if it can. It logs the start and the end of an outage,
// and a change of its kind.
func (i *instance) noteStore(problem string, kind consensus.StoreProblemKind) {
	problem = oneLine(problem)
	if problem == "" {
		problem = string(kind) // callers go by the text, which a plugin may have left out
	}
	before := i.host.state.swapStoreProblem(problem, kind)
	switch {
	case problem != "" && (before.StoreProblem == "" || before.StoreProblemKind != kind):
		i.log.Warn("the consensus plugin cannot use its store", "reason", problem, "kind", kind)
	case problem == "" && before.StoreProblem != "":
		i.log.Info("the consensus plugin can use its store again")
	}
}

// shortened is an error whose text fits into one line.
type shortened struct{ error }

func (e shortened) Error() string { return oneLine(e.error.Error()) }
func (e shortened) Unwrap() error { return e.error }

// oneLine fits a database client's error, which may have many lines, into a table or a log line.
func oneLine(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		if line = strings.Join(strings.Fields(line), " "); line != "" {
			lines = append(lines, line)
		}
	}
	text = strings.Join(slices.Compact(lines), " ") // a driver that tries with and without TLS gives its reason twice
	if len(text) > maxProblemBytes {
		return strings.ToValidUTF8(text[:maxProblemBytes], "") + "…"
	}
	return text
}
