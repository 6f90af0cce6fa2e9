package adminhttp

import (
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/core/ops/httpserver"
)

// awaitPause is the polling interval of AwaitStatuses.
const awaitPause = 250 * time.Millisecond

// AwaitStatuses asks the nodes until done accepts their answers or --timeout has passed, and reports which came first.
// It fails if no node answers.
func (n *Nodes) AwaitStatuses(cmd *cobra.Command, done func([]httpserver.ConsensusStatus) bool) (reached bool, err error) {
	defer cmd.SetErr(cmd.ErrOrStderr())
	cmd.SetErr(io.Discard) // every poll would name the same absent nodes
	timeout := time.After(n.timeout)
	for {
		if statuses, _, err := n.Statuses(cmd, true); err != nil || done(statuses) {
			return err == nil, err
		}
		select {
		case <-time.After(awaitPause):
		case <-timeout:
			return false, nil
		case <-cmd.Context().Done():
			return false, cmd.Context().Err()
		}
	}
}
