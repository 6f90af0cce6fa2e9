//go:build integration

package console

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

//test:gate
//test:long
func TestSmokeOverview(t *testing.T) {
	b := visit(t, admin, "")
	b.Reload("The cluster is healthy")
	for _, text := range []string{"Brokers 3 all up", "all in sync", "etcd-raft", "controller", "free", shared(t).Node(2).Client} {
		b.Reload(text) // on a busy machine, a part of the page may be late
	}
	b.Check("overview-new")
}

//test:long
func TestOverviewUpdatesItself(t *testing.T) {
	b, c := visit(t, admin, ""), shared(t)
	b.Want("Topics 6")
	c.CreateTopic(t, "noticed", 1)
	b.Await("Topics 7")
	b.awaitElement(".plot canvas")
	b.Check("overview")

	b.Click("Live")
	if pressed := eval[string](b, `() => document.querySelector("#live").ariaPressed`); pressed != "false" {
		t.Errorf("the paused button has aria-pressed=%s", pressed)
	}
}

// awaitElement waits until the page has an element, which a live page may need some updates for.
func (b *browser) awaitElement(selector string) {
	b.t.Helper()
	eval[bool](b, `async (selector) => {
  while (!document.querySelector(selector)) await new Promise(requestAnimationFrame);
  return true;
}`, selector)
}

//test:long
func TestOverviewOfARestrictedUser(t *testing.T) {
	b := visit(t, viewer, "")
	b.Reload("Your topics are healthy")
	b.Want("Topics 1 that you may see", "Partitions 6", "need the permission to describe the cluster")
	b.WantNot("Stored", "free", "etcd-raft", "incomplete")
	if nav := b.Texts(".top nav a"); slices.Contains(nav, "Access") || slices.Contains(nav, "Consensus") || !slices.Contains(nav, "Topics") {
		t.Errorf("the navigation offers %q", nav)
	}
	b.Check("overview-viewer")
}

//test:long
func TestKeyboard(t *testing.T) {
	b := visit(t, admin, "topics")
	focused := func() string {
		return eval[string](b, `() => document.activeElement.id || document.activeElement.name || document.activeElement.innerText`)
	}
	b.Press(kb.Tab)
	if focused() != "Skip to the content" {
		t.Fatalf("the first stop is %q", focused())
	}
	b.Press(kb.Enter)
	if focused() != "main" || !strings.HasPrefix(b.Address(), "topics") {
		t.Fatalf("skipping leads to %q at %s", focused(), b.Address())
	}
	b.Press("/")
	if focused() != "q" {
		t.Errorf("the shortcut for the filter leads to %q", focused())
	}
}

//test:long
func TestUnknownAddresses(t *testing.T) {
	b := visit(t, admin, "topics/")
	if b.Address() != "topics" {
		t.Errorf("a trailing slash leads to %s", b.Address())
	}
	b.Try("no/such/page")
	b.WantStatus(http.StatusNotFound)
	b.Check("not-found")
	b.Follow("Go to the overview")
	b.Want("Brokers")
}
