package lab

import (
	"context"
	"fmt"
)

// AwaitWell waits until all nodes are ready at the same time. A node that has been half broken is not ready until the
// cluster trusts it again.
func (c *Cluster) AwaitWell(ctx context.Context) error {
	return Await(ctx, "all nodes to be ready", func(ctx context.Context) (bool, string) {
		for _, n := range c.Nodes() {
			if ready, why := n.Ready(ctx); !ready {
				return false, fmt.Sprintf("node %d: %s", n.ID, why)
			}
		}
		return true, ""
	})
}
