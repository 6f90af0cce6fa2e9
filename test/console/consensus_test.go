//go:build integration

package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

//test:long
func TestConsensusFollowsTheACLs(t *testing.T) {
	c := shared(t)
	b := visitAt(t, c.ProxiedRoot, admin, "")
	b.Follow("Consensus")
	b.Reload("3 of 3")
	b.Want("etcd-raft", "survives 1 failure", "leads the metadata log", "clickstream")
	b.Check("consensus-plain")

	b = visit(t, viewer, "")
	b.Try("consensus")
	b.WantStatus(http.StatusForbidden)
	b.WantNot("etcd-raft")

	const monitor = "consensus-monitor"
	must.NoError(t, c.CreateUser(step(t), monitor))
	must.NoError(t, c.Allow(step(t), kadm.NewACLs().Allow("User:"+monitor).Clusters().Topics("payments").Operations(kadm.OpDescribe)))
	t.Cleanup(func() {
		_, err := c.Admin.DeleteACLs(step(t), kadm.NewACLs().Allow("User:"+monitor).AllowHosts().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations(kadm.OpAny))
		must.NoError(t, err)
		_, err = c.Admin.AlterUserSCRAMs(step(t), []kadm.DeleteSCRAM{{User: monitor, Mechanism: kadm.ScramSha256}}, nil)
		must.NoError(t, err)
	})
	b = newBrowser(t, c.Root)
	must.NoError(t, lab.Await(step(t), "node 1 to know the user", func(context.Context) (bool, string) {
		return b.Try("consensus") != http.StatusUnauthorized || b.LogIn(monitor, password) != http.StatusUnauthorized, "a refusal"
	}))
	b.Reload("3 in 1 topic")
	b.Want("payments")
	b.WantNot("orders", "clickstream", "hostile")
}

// startWithConsensusTopics starts a cluster without users, whose backend and nodes a test may disturb.
func startWithConsensusTopics(t *testing.T) *lab.Cluster {
	need(t, "chromium")
	c, err := lab.New(lab.Options{Binary: binary, Dir: t.TempDir(), Backend: "etcd-raft", Nodes: 3})
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(15))
		}
		must.NoError(t, c.Close())
	})
	must.NoError(t, c.Start(step(t)))
	client, err := lab.Client(c.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	for mechanism, topics := range map[string][]string{
		lab.ISR: {"clickstream", "customers", "search-queries"}, "etcd-raft": {"orders", "payments"}, "hashicorp-raft": {"inventory"},
	} {
		for _, topic := range topics {
			must.NoError(t, c.CreateTopic(step(t), c.Node(1), topic, 3, 3, nil))
		}
		must.NoError(t, c.Move(step(t), mechanism, topics...))
		for n := range 60 {
			must.NoError(t, client.ProduceSync(step(t), &kgo.Record{Topic: topics[n%len(topics)], Value: make([]byte, 1000*len(topics))}).FirstErr())
		}
	}
	return c
}

// awaitEvent waits for an event, which later ones may have folded away.
func (b *browser) awaitEvent(text string, reload bool) {
	b.t.Helper()
	b.await(text, func() {
		if reload {
			b.Go("consensus")
		}
		eval[bool](b, `() => (document.querySelector("#earlier-events") ?? {}).open = true`)
	})
}

//test:gate
//test:long
func TestConsensusAsItHappens(t *testing.T) {
	c := startWithConsensusTopics(t)
	b := newBrowser(t, "http://"+c.Node(1).Admin+"/")
	b.Go("consensus")
	b.Reload("3 of 3")
	if got, want := b.Texts("#mechanisms h3"), []string{"In-sync replicas", "etcd-raft", "hashicorp-raft"}; !slices.Equal(got, want) {
		t.Errorf("got the cards %q, want %q", got, want)
	}
	b.Reload("6 in 2 topics")
	b.Want("Loglets", "9 plugins")
	producer, err := lab.Client(c.Bootstrap()...)
	must.NoError(t, err)
	must.NoError(t, producer.ProduceSync(step(t), &kgo.Record{Topic: "customers"}, &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "inventory"}).FirstErr())
	producer.Close()
	b.Go("consensus")
	b.WantNot("not measured lately")
	b.Check("consensus")

	must.NoError(t, c.Node(2).KillTopicPlugin("hashicorp-raft"))
	b.awaitEvent("Node 2 restarted hashicorp-raft for topics", true)
	must.NoError(t, c.Node(3).KillPlugin())
	b.awaitEvent("Node 3 restarted etcd-raft for the metadata log", true)
	b.Reload("3 of 3")

	must.NoError(t, c.Node(2).SetBackend("<b>raft"), c.Node(2).Reload(step(t)))
	b.Reload("node 2 refused the last reload")
	b.Want("<b>raft")
	b.Check("consensus-reload-refused")
	must.NoError(t, c.Node(2).SetBackend("hashicorp-raft"))
	must.NoError(t, c.Node(2).Reload(step(t)))
	b.Reload("Waiting to switch from etcd-raft to hashicorp-raft")
	b.WantNot("node 2 refused the last reload; correct")
	b.Reload("The backend has not changed.")
	b.WantNot("works as before") // the cluster may have lost its majority meanwhile
	b.Check("consensus-switch-asked")
	must.NoError(t, c.Wish(step(t), "hashicorp-raft"))
	b.awaitEvent("The metadata log moved from etcd-raft to hashicorp-raft", false)
	must.NoError(t, c.AwaitBackend(step(t), "hashicorp-raft"))

	leader, err := c.AwaitController(step(t))
	must.NoError(t, err)
	b = newBrowser(t, "http://"+leader.Others()[0].Admin+"/")
	must.NoError(t, leader.Kill())
	b.Go("consensus")
	b.Reload(fmt.Sprintf("works without node %d, but would stop", leader.ID))
	b.Reload("elected ")
	b.Reload(fmt.Sprintf("%d down", leader.ID))
	b.Click("#earlier-events summary")
	b.Want("2 of 3", "leads the metadata log hashicorp-raft, term")
	b.Check("consensus-node-down")

	_, err = leader.Others()[1].Freeze()
	must.NoError(t, err)
	b.Reload("has no majority without nodes")
	b.Check("consensus-no-majority")
}
