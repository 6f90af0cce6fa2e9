package reassignment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const doNotErase = "do not erase %s, which may have the only intact copy of some records"

// A clearance tells an operator whether the disk of a drained broker is safe to erase.
type clearance struct {
	Broker int32 `json:"broker"`
	// Checked reports that each partition that has left the broker has a replica elsewhere that was read and found intact.
	Checked bool `json:"checked"`
	// Aside lists the broker's set-aside data, which a drain does not move.
	Aside []adminrpc.Aside `json:"aside"`
	// AsideComplete is false if the broker may have more set-aside data, for example because it is down.
	AsideComplete bool `json:"aside_complete"`
}

type clearances []clearance

// AwaitChecks waits until the partitions that were moved off a broker have an intact replica elsewhere. Call it
// before reporting the broker as empty, because the operator may then erase its disk.
func AwaitChecks(cmd *cobra.Command, client *kgo.Client, timeout time.Duration, broker int32) error {
	c := &cluster{client: client, timeout: timeout, controller: -1}
	_, err := c.verifyDrain(cmd.Context(), cmd, drain{broker})
	if err == nil {
		return nil
	}
	cli.Warnf(cmd, doNotErase, drain{broker})
	if cmd.Context().Err() != nil {
		return cmd.Context().Err()
	}
	// Do not wrap err: a wrapped timeout would be reported as a cluster that does not respond.
	return errors.New(err.Error() + "; run the command again to finish")
}

// verifyDrain checks that the drained brokers' partitions have intact replicas elsewhere, and warns of any data
// that only those brokers may have. A healthy broker runs the checks itself, and then deletes its copies. For
// the other brokers, this command requests the checks.
func (c *cluster) verifyDrain(ctx context.Context, cmd *cobra.Command, drained drain) (clearances, error) {
	progress := newProgress(cmd.ErrOrStderr())
	progress.next = time.Now().Add(pipeInterval) // show no progress for checks that end quickly
	defer progress.clear()
	warnf := func(format string, args ...any) {
		progress.clear()
		cli.Warnf(cmd, format, args...)
	}
	var all clearances
	for _, id := range drained {
		checkErr := c.awaitOwnChecks(ctx, id, progress)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if checkErr != nil {
			warnf("checking the remaining replicas without broker %d: %v", id, checkErr)
		}
		all = append(all, c.clearanceOf(ctx, id, checkErr))
	}
	if unchecked := all.brokers(clearance.isUnchecked); len(unchecked) > 0 {
		err := c.checkCopies(ctx, unchecked, progress)
		switch {
		case err == nil:
			for i := range all {
				all[i].Checked = true
			}
		case errors.Is(err, errCannotCheck): // the precautions ask the operator to run the checks
		default:
			return all, err
		}
	}
	for _, step := range all.precautions() {
		warnf("%s", step)
	}
	return all, nil
}

// clearanceOf returns the clearance of a broker whose own checks have ended with checkErr.
func (c *cluster) clearanceOf(ctx context.Context, broker int32, checkErr error) clearance {
	result := clearance{Broker: broker, Checked: checkErr == nil, Aside: []adminrpc.Aside{}}
	if errors.Is(checkErr, errDown) {
		return result
	}
	entries, listedAll := c.listAside(ctx, broker)
	result.Aside = entries
	result.AsideComplete = listedAll && result.Checked // unfinished checks may still set a copy aside
	return result
}

func (c clearance) isUnchecked() bool  { return !c.Checked }
func (c clearance) hasAside() bool     { return c.AsideComplete && len(c.Aside) > 0 }
func (c clearance) mayHaveAside() bool { return !c.AsideComplete }

// precautions returns what the operator should do before erasing the disks.
func (all clearances) precautions() (steps []string) {
	advise := func(applies func(clearance) bool, format string) {
		if brokers := all.brokers(applies); len(brokers) > 0 {
			steps = append(steps, fmt.Sprintf(format, brokers))
		}
	}
	advise(clearance.isUnchecked, "run quorate cluster scrub before you erase %s")
	advise(clearance.hasAside, "set-aside data does not move, so see quorate aside list before you erase %s")
	advise(clearance.mayHaveAside, "before you erase %s, look for set-aside data with quorate aside list --data-dir on each stopped node")
	return steps
}

// brokers returns the brokers whose clearances match.
func (all clearances) brokers(matches func(clearance) bool) (ids drain) {
	for _, c := range all {
		if matches(c) {
			ids = append(ids, c.Broker)
		}
	}
	return ids
}

// nextStep returns the advice that ends the output of a successful drain.
func (all clearances) nextStep() string {
	const removal = "to remove a drained node, stop it, and run quorate consensus remove and quorate broker unregister"
	return strings.Join(slices.Concat(all.precautions(), []string{removal}), "; ")
}
