//go:build integration

package console

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// These tests run last, because the cluster takes a while to recover. Without a leader, no broker is fenced, so the pages keep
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

// Two nodes die at once, so neither is fenced.
//
//test:long
func TestTwoOfThreeNodesKilled(t *testing.T) {
	c := shared(t)
	must.NoError(t, c.awaitBrokers(step(t), 3))
	selecting, tabbing := visit(t, admin, ""), visit(t, admin, "")
	selecting.Reload("The cluster is healthy")
	tabbing.Reload("Brokers 3 all up")
	eval[chromedp.Void](selecting, `() => {
  getSelection().selectAllChildren(document.querySelector("#health h2"));
  // A pause ends by itself, and a slow test may look only afterwards.
  new MutationObserver(() => {
    if (document.querySelector("#health .paused")) window.buttonInPause ??= document.getElementById("live").textContent;
  }).observe(document.body, { childList: true, subtree: true });
}`)
	eval[chromedp.Void](tabbing, `() => document.querySelector("#brokers tbody a").focus()`)
	tabbing.Press(kb.Tab)
	must.NoError(t, c.Node(2).End())
	must.NoError(t, c.Node(3).End())
	c.keepDown = true
	t.Cleanup(func() {
		c.keepDown = false
		must.NoError(t, lab.StartNodes(step(t), c.Node(2), c.Node(3)))
	})

	t.Run("paused parts say so and resume", func(t *testing.T) {
		selecting, tabbing := selecting.In(t), tabbing.In(t)
		selecting.awaitPage("a pause", `window.buttonInPause !== undefined`)
		equal(t, "the button", eval[string](selecting, `() => window.buttonInPause`), "Partly paused")
		selecting.Screenshot("paused")
		selecting.Await("The cluster has no leader")
		tabbing.Await("2 down")
		equal(t, "the focus", eval[string](tabbing, `() => document.activeElement.ariaLabel`), "Broker 2")
	})
	t.Run("every page has the same state", func(t *testing.T) {
		b := visit(t, admin, "brokers/2")
		b.Reload("State down")
		b.Want("their state is not known")
		b.WantNot("all in sync", "controller")
		b.Follow("Settings")
		b.Reload("state is: down")
		b.Go("topics")
		b.Want("orders 6 not known")
		b.WantNot("in sync")
		b.Go("topics/orders")
		b.Reload("2 down")
		b.WantNot("2 no answer")
		b.Go("consensus")
		b.Reload("2 down")

		b = visit(t, viewer, "brokers/2")
		b.Reload("State no answer")
		b.Go("")
		b.Reload("2 no answer")
		b.Go("topics/orders")
		b.Reload("2 no answer")
	})
	t.Run("could not ask is not none", func(t *testing.T) {
		b := visit(t, admin, "groups?topic=sensors")
		b.Want("Could not ask for the groups")
		for address, none := range map[string]string{"groups": "No groups", "transactions": "No open transactions"} {
			b.Go(address)
			b.WantNot(none)
			if said := strings.Join(b.Texts(".empty h2, .pager span"), ""); !strings.HasPrefix(said, "Could not ask") && !strings.HasPrefix(said, "≥") {
				t.Errorf("%s says %q", address, said)
			}
		}
		b.Go("problems")
		b.Reload("Metadata cannot change")
		b.Resize(phoneWidth)
		equal(t, "tables that are cut off", eval[[]string](b, cutOff), []string{})
		b.Screenshot("phone-problems")
	})
}
