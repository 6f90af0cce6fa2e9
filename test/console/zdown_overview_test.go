//go:build integration

package console

import (
	"testing"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/test/must"
)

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
	b.Reload("Cause: node 3 does not answer: nodes 1 and 2 cannot reach node 3")
	b.Want("Brokers 2 of 3", "broker 3 is fenced", "sensors-2: no leader", "1 offline", "3 down")
	b.Check("overview-down")
	equal(t, "the first finding", b.Texts(".findings dt")[0], "Brokers are down")
	b.Want("Stored ≥")
	b.Follow(`.findings dd a[href$="full-isr"]`)
	b.Want("orders-5: replicas")
	b.Check("problems")
	b.Follow("Topics")
	b.Want("sensors 1 offline", "orders 6 under-replicated")
	b.Check("topics-down")
	b.Follow("sensors")
	b.Want("This page is incomplete", "Offsets", "2 none", "Size ≥")
	b.Check("topic-down")
	b.Follow("Delete")
	b.Want("3 partitions with an unknown number of records")
	b.Go("topics/orders")
	b.Want("3 out of sync")
	b.WantNot("Offsets")
}

//test:long
func TestNodeDownLag(t *testing.T) {
	c := nodeDown(t)
	c.commit(t, "gauges", "sensors", 0, 0, 1)
	b := visit(t, admin, "groups/gauges")
	b.Want("Lag ≥", "1 partition without a leader", "sensors 2 – 1 No leader – –")
	b.Check("group-down")
	d, err := adminclient.DescribeGroup(step(t), c.Kafka, "gauges")
	must.NoError(t, err)
	equal(t, "the row of the command line", d.Offsets[2], adminclient.GroupOffset{Topic: "sensors", Partition: 2, Committed: 1, End: -1, Lag: -1})
}

//test:long
func TestNodeDownWithHiddenTopics(t *testing.T) {
	nodeDown(t)
	b := visit(t, admin, "")
	b.Post("access/new-user", "name", "monitor", "new-password", password, "repeated", password)
	b.Post("access/acls/new", "effect", "allow", "user", "monitor", "type", "cluster", "operation", "describe")
	b = visit(t, "monitor", "")
	b.Reload("Some partitions are unavailable")
	b.Want("of topics that you may not describe: no leader", "Not checked in full", "count only the topics that you may see")
	b.WantNot("sensors", "Every partition")
	b.Check("overview-hidden")
}
