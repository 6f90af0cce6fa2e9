//go:build integration

package console

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

//test:long
func TestATailCatchesUpOrMarksItsGap(t *testing.T) {
	s := subject{shared(t), t, "stream"}
	s.CreateTopic(t, s.name, 1)
	b := visit(t, admin, "topics/stream/tail")
	write := func(values ...string) {
		var all []*kgo.Record
		for _, value := range values {
			all = append(all, &kgo.Record{Topic: s.name, Value: []byte(value)})
		}
		s.write(t, all...)
	}
	b.Await("Waiting")
	write("first")
	b.Await("1 record.")
	b.Click("Stop")
	write("meanwhile")
	b.Follow("Topics")
	b.Back()
	b.Await("1 record. Stopped.")
	b.Click("Start again")
	b.Await("2 records.")
	equal(t, "the tail", b.values(), []string{"meanwhile", "first"})

	b.Click("Stop")
	write(numbered(2, 131)...)
	s.trim(t, s.name, 12)
	b.Click("Start again")
	b.Await("52 records.")
	rows := b.Texts("#found tbody tr")
	equal(t, "the gaps", rows[50:52], []string{
		"Here the tail has skipped 70 offsets of partition 0, more than it can show at once. The tab Records has them.",
		"Here 10 offsets of partition 0 had been deleted before the tail reached them.",
	})

	s.replaceTopic()
	b.Await("Start again")
	b.Click("Start again")
	b.Await("56 records.")
	equal(t, "the new topic's records", b.values()[:4], numbered(3, 0))
	b.Want("The topic was deleted and created again.")
	equal(t, "links to records", len(b.Texts("#found tbody a")), 4)
	b.Check("tail-gaps")
}

//test:long
func TestTheACLsOfAUserAreOnlyItsOwn(t *testing.T) {
	c := shared(t)
	al, alice := subject{c, t, "al"}, subject{c, t, "alice"}
	al.user()
	alice.user()
	alice.allow(kadm.OpRead)
	b := visit(t, admin, "access?q=al")
	b.Follow("tbody tr:first-child a[href*=acls]")
	b.Want("No rules of User:al")
	b.WantNot("alice", "Remove")
	b.Fill("q", "read")
	b.Follow("Filter")
	b.WantNot("alice")
	b.Follow("Show all rules")
	b.Want("User:alice allow read")
}

// Each user opens every kind of page that the console links to, and none of them answers 403.
//
//test:long
func TestAUserWithFewPermissions(t *testing.T) {
	const links = `() => [...document.querySelectorAll("a[href]")].map((a) => a.pathname.slice(1))`
	for _, user := range []string{viewer, "checkout"} {
		b := visit(t, user, "problems")
		b.Reload("No problems")
		b.WantNot("Not checked in full", "Could not ask")
		pages := []string{"problems"}
		for i := 0; i < len(pages); i++ {
			equal(t, user+" at "+pages[i], b.Try(pages[i]), http.StatusOK)
			for _, link := range eval[[]string](b, links) {
				if !slices.Contains(pages, link) && !strings.Contains(link, "/records/") {
					pages = append(pages, link)
				}
			}
		}
		if !slices.Contains(pages, "topics/orders/produce") {
			t.Errorf("%s has reached only %q", user, pages)
		}
	}
}

//test:long
func TestMainColumnsFitAPhone(t *testing.T) {
	b := visit(t, admin, "topics")
	b.Resize(phoneWidth)
	for name, address := range map[string]string{
		"overview": "", "topics": "topics", "topic": "topics/orders", "records": "topics/orders/records", "groups": "groups", "group": "groups/billing",
		"reset": "groups/analytics/reset?to=-30min", "users": "access", "acls": "access/acls", "quotas": "access/quotas", "broker": "brokers/1",
	} {
		b.Go(address)
		equal(t, "tables that are cut off in "+name, eval[[]string](b, cutOff), []string{})
		b.Screenshot("phone-" + name)
	}
	b.Go("access/quotas")
	b.Want("User checkout Client id any producer_byte_rate 10 MiB/s")
	b.Go("access/acls")
	b.Want("User:viewer allow read topic orders from host any")
}

// The lag grows while the tests run, so this one writes large figures into the page. One of the groups has a long name.
//
//test:long
func TestALargeLagFitsAPhone(t *testing.T) {
	b := visit(t, admin, "groups")
	b.Resize(phoneWidth)
	const withLargeLag = `() => {
		for (const row of document.querySelectorAll("#groups tbody tr")) {
			row.lastElementChild.previousElementSibling.textContent = "≥ 1,234,567";
			row.lastElementChild.textContent = "≥ 23 h 59 min";
		}
		return (` + cutOff + `)();
	}`
	equal(t, "tables that are cut off", eval[[]string](b, withLargeLag), []string{})
}

//test:long
func TestAnUnchangedPartIsNeitherPausedNorReplaced(t *testing.T) {
	b := visit(t, admin, "topics")
	b.Go("topics/orders")
	eval[chromedp.Void](b, `() => {
  window.part = document.getElementById("topic-id");
  getSelection().selectAllChildren(window.part);
  document.body.dataset.hurry = "";
}`)
	// The second update begins only after the page has dealt with the first.
	b.awaitPage("two updates", `performance.getEntriesByName(location.href, "resource").length >= 2`)
	equal(t, "the part is as it was", eval[bool](b, `() => window.part.isConnected && !window.part.querySelector(".paused")`), true)
}
