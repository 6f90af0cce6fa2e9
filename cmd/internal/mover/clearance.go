package mover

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
	"github.com/quorate/quorate/protocol/adminapi"
)

const doNotErase = "do not erase %s, which may have the only intact copy of some records"

// A clearance says what would be lost with the disk of a broker that has no replicas any more.
type clearance struct {
	Broker int32 `json:"broker"`
	// Checked reports that a remaining replica of each of its former partitions was read and found intact.
	Checked bool `json:"checked"`
	// Aside is its set-aside data, which does not move. A broker that is down or sick may have more than it has listed.
	Aside         []adminapi.Aside `json:"aside"`
	AsideComplete bool             `json:"aside_complete"`
}

type clearances []clearance

// AwaitChecks returns once the replicas that were moved off a broker have an intact copy elsewhere. Operators erase a
// broker once a command calls it empty.
func AwaitChecks(cmd *cobra.Command, client *kgo.Client, timeout time.Duration, broker int32) error {
	c := &cluster{client: client, timeout: timeout, controller: -1}
	_, err := c.clear(cmd.Context(), cmd, drain{broker})
	if err == nil {
		return nil
	}
	cli.Warnf(cmd, doNotErase, drain{broker})
	if cmd.Context().Err() != nil {
		return cmd.Context().Err()
	}
	return errors.New(err.Error() + "; run the command again to finish") // a wrapped timeout would be reported as the cluster's
}

// clear has the remaining replicas checked, and warns of whatever else only the emptied brokers may have. A broker that
// works has its copies checked by itself, and frees their space. For any other, the command orders the checks.
func (c *cluster) clear(ctx context.Context, cmd *cobra.Command, emptied drain) (all clearances, err error) {
	progress := newProgress(cmd.ErrOrStderr())
	progress.next = time.Now().Add(pipeInterval) // small replicas need no mention
	warnf := func(format string, args ...any) {
		progress.clear()
		cli.Warnf(cmd, format, args...)
	}
	defer progress.clear()
	var unfinished drain
	for _, id := range emptied {
		why := c.awaitOwnChecks(ctx, id, progress)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if why != nil {
			warnf("checking the remaining replicas without broker %d: %v", id, why)
			unfinished = append(unfinished, id)
		}
		own := clearance{Broker: id, Checked: why == nil, Aside: []adminapi.Aside{}}
		if !errors.Is(why, errDown) {
			own.Aside, own.AsideComplete = c.listAside(ctx, id)
		}
		own.AsideComplete = own.AsideComplete && own.Checked // its checks may yet set a copy aside
		all = append(all, own)
	}
	if len(unfinished) > 0 {
		err = c.checkCopies(ctx, unfinished, progress)
	}
	for i := range all {
		all[i].Checked = all[i].Checked || err == nil
	}
	if errors.Is(err, errCannotCheck) {
		err = nil
	}
	if err == nil {
		for _, step := range all.precautions() {
			warnf("%s", step)
		}
	}
	return all, err
}

// precautions returns what to do before the disks are erased.
func (all clearances) precautions() (steps []string) {
	for _, p := range []struct {
		applies func(clearance) bool
		step    string
	}{
		{func(c clearance) bool { return !c.Checked }, "run quorate cluster scrub before you erase %s"},
		{func(c clearance) bool { return c.AsideComplete && len(c.Aside) > 0 }, "set-aside data does not move, so see quorate aside list before you erase %s"},
		{func(c clearance) bool { return !c.AsideComplete }, "before you erase %s, stop it and look for set-aside data with quorate aside list --data-dir"},
	} {
		if brokers := all.brokers(p.applies); len(brokers) > 0 {
			steps = append(steps, fmt.Sprintf(p.step, brokers))
		}
	}
	return steps
}

func (all clearances) brokers(wanted func(clearance) bool) (ids drain) {
	for _, c := range all {
		if wanted(c) {
			ids = append(ids, c.Broker)
		}
	}
	return ids
}

// nextStep is the last line of a drain that has succeeded.
func (all clearances) nextStep() string {
	const removal = "to remove a drained node, stop it, and run quorate consensus remove and quorate broker unregister"
	return strings.Join(slices.Concat(all.precautions(), []string{removal}), "; ")
}
