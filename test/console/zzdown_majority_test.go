//go:build integration

package console

import (
	"testing"

	"github.com/quorate/quorate/test/must"
)

// It runs last, because the cluster takes a while to recover. Without a leader, no broker is fenced, so the pages keep
// being told that the frozen node serves.
//
//test:long
func TestWithoutAMajority(t *testing.T) {
	c := nodeDown(t)
	b := visit(t, admin, "")
	thaw, err := c.Node(2).Freeze()
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, thaw()) })
	b.Reload("The cluster has no leader")
	b.Reload("broker 2 is unreachable")
	b.Check("overview-no-majority")
	for _, address := range []string{"topics", "topics/orders", "topics/orders/settings", "groups", "consensus", "access"} {
		b.Go(address)
	}
}
