package lab

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/core/node/recoverysnapshot"
)

// AwaitCopy waits until a running member's copy of the metadata has everything that the node has applied by now.
func (n *Node) AwaitCopy(ctx context.Context) error {
	status, err := n.Consensus(ctx)
	if err != nil {
		return err
	}
	applied := status.Replica.AppliedIndex
	return Await(ctx, fmt.Sprintf("node %d to copy the metadata up to entry %d", n.ID, applied), func(context.Context) (bool, string) {
		kept, err := recoverysnapshot.Read(n.DataDir())
		if err != nil {
			return false, err.Error()
		}
		return kept.Image.Index >= applied, fmt.Sprint("it has entry ", kept.Image.Index)
	})
}
