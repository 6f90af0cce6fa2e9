//go:build integration

package console

import "testing"

//test:long
func TestNodeDownOverviewAndTopics(t *testing.T) {
	b := visit(t, admin, "")
	killNode(t)
	for _, address := range []string{"", "topics", "topics/orders", "topics/orders/settings", "access"} {
		b.Go(address) // before the cluster has noticed
	}

	nodeDown(t)
	b.Go("")
	b.Reload("Some partitions are unavailable")
	b.Want("Brokers 2 of 3", "broker 3 is fenced", "sensors-2: no leader", "1 offline", "3 down")
	b.Check("overview-down")
	b.Follow("Topics")
	b.Want("sensors 1 offline", "orders 6 under-replicated")
	b.Check("topics-down")
	b.Follow("sensors")
	b.Want("This page is incomplete", "Offsets", "2 none")
	b.Check("topic-down")
	b.Follow("Delete")
	b.Want("3 partitions with an unknown number of records")
	b.Go("topics/orders")
	b.Want("3 out of sync")
	b.WantNot("Offsets")
}
