//go:build integration

package console

import (
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/test/must"
)

//test:long
func TestOpenAndFilterRecords(t *testing.T) {
	b := visitAt(t, shared(t).ProxiedRoot, viewer, "topics/orders/records?partition=1&from=0")
	eval[bool](b, `() => { document.querySelector("#record-1-1 [data-open]").focus(); return true }`)
	b.Press(kb.Enter)
	b.Await(`"id": 7302918374650192008`)
	b.WantNot("Send again") // viewer may write nowhere
	equal(t, "open rows", len(b.Texts("[aria-expanded=true]")), 1)
	b.Check("records-opened")
	b.Click("#record-1-1 .value")
	b.WantNot(`"id": 7302918374650192008`)

	b.Fill("where", "id = 7302918374650192008")
	b.Follow("Filter")
	b.Await("1 match. Finished")
	equal(t, "the marked field", b.Texts(".match"), []string{`"id":7302918374650192008`})
	b.Click("[data-open]")
	b.Await(`"currency": "EUR"`)
	b.Check("search-by-field")
	b.Go("topics/orders/search?until=0&q=order-48003&where=items.quantity+%3E+0")
	b.Await("1 match. Finished")
	equal(t, "the status for a bad condition", b.Try("topics/orders/search?where=a+b"), http.StatusUnprocessableEntity)
	b.Want("is not a condition")
	equal(t, "a record that viewer may not read", b.Try("topics/payments/records/0/0/preview"), http.StatusForbidden)

	b = visit(t, admin, "topics/"+hostileTopic+"/records?from=0")
	b.Click("[data-open]")
	b.Await("Send again")
	equal(t, "the key", b.Texts(".opened pre")[0], markup)
}

//test:long
func TestSendAgain(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "dead-letters", 2)
	c.CreateTopic(t, "retries", 1)
	c.write(t, &kgo.Record{
		Topic: "dead-letters", Partition: 1, Key: []byte{0xff, 0}, Value: []byte("one\r\ntwo"),
		Headers: []kgo.RecordHeader{{Key: "null"}, {Key: "empty", Value: []byte{}}, {Key: "lines", Value: []byte("a\nb")}},
	})
	b := visit(t, admin, "topics/dead-letters/records/1/0")
	contents := func() string {
		_, after, _ := strings.Cut(string(b.Download("Download as JSON")), `"key`)
		return after
	}
	want := contents()
	b.Follow("Send again")
	b.Check("resend")
	b.Follow("Send the record")
	b.Want("to dead-letters, at offset 1 of partition 1.")
	equal(t, "the copy", contents(), want)

	b.Follow("Send again")
	b.Fill("to", "retrys")
	equal(t, "the status for a mistyped topic", b.Follow("Send the record"), http.StatusNotFound)
	b.Fill("to", "retries")
	b.Follow("Send the record")
	b.Want("to retries, at offset 0 of partition 0.")
	equal(t, "the copy in another topic", contents(), want)

	b.Follow("Edit a copy")
	b.Screenshot("edit-copy")
	b.Follow("Write the record")
	b.Want("Wrote a record to retries, at offset 1")
	equal(t, "a copy that was not edited", contents(), want)
	equal(t, "the status for a marker", b.Post("topics/payments/records/0/1/resend"), http.StatusUnprocessableEntity)

	b = visit(t, viewer, "topics/orders/records/0/0")
	b.WantNot("Send again", "Edit a copy")
	equal(t, "without Write", b.Post("topics/orders/records/0/0/resend"), http.StatusForbidden)
	b = visit(t, "checkout", "")
	equal(t, "without Read", b.Post("topics/payments/records/0/0/resend", "to", "orders"), http.StatusForbidden)
	equal(t, "a copy without Read", b.Try("topics/payments/records/0/0/copy"), http.StatusForbidden)
}

//test:long
func TestEmptyTopic(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "scratch", 3)
	c.writeNumbered(t, "scratch", 2, 10)
	must.NoError(t, c.CreateUser(step(t), "reader"))
	must.NoError(t, c.Allow(step(t), kadm.NewACLs().Allow("User:reader").Topics("scratch").Operations(kadm.OpRead, kadm.OpWrite)))
	c.awaitMetadata(t)

	b := visit(t, admin, "topics/scratch")
	b.Follow("Empty")
	b.Want("3 partitions with 10 records")
	b.Check("empty-topic")

	reader := visit(t, "reader", "topics/scratch")
	reader.WantNot("Empty")
	equal(t, "the form without Delete", reader.Try("topics/scratch/empty"), http.StatusForbidden)
	equal(t, "without Delete", reader.Post("topics/scratch/empty", "confirm", "scratch", "ends", "5.5.0"), http.StatusForbidden)

	b.Fill("confirm", "scrach")
	equal(t, "the status for another name", b.Follow("Delete the records"), http.StatusUnprocessableEntity)
	b.Want("10 records")
	c.write(t, &kgo.Record{Topic: "scratch", Value: []byte("after the question")})
	b.Fill("confirm", "scratch")
	b.Follow("Delete the records")
	b.Want("Emptied topic scratch.")
	b.Follow("Records")
	equal(t, "what is left", b.values(), []string{"after the question"})
}

//test:long
func TestBroker(t *testing.T) {
	c := shared(t)
	b := visit(t, admin, "")
	b.Follow(`a[href="brokers/2"]`)
	b.Want("Broker 2", c.Node(2).Client, "free")
	b.Check("broker")
	b.Go("brokers/2?q=sensors")
	b.Want("sensors 1 leader 2")
	b.Follow("Settings")
	b.Want("log.cleaner.backoff.ms 200 file", "node.id 2")
	b.Check("broker-settings")
	equal(t, "an unknown broker", b.Try("brokers/9"), http.StatusNotFound)

	b = visit(t, viewer, "brokers/2")
	b.Want("orders")
	b.WantNot("payments", "free")
	equal(t, "settings without DescribeConfigs", b.Try("brokers/2/settings"), http.StatusForbidden)
	b.WantNot("super.users")
}

//test:long
func TestChangeUsersACLsAndQuotas(t *testing.T) {
	c := shared(t)
	b := visit(t, admin, "access")
	setPassword := func(first, second, button string) int {
		b.Fill("new-password", first)
		b.Fill("repeated", second)
		return b.Follow(button)
	}
	b.Follow("New user")
	b.Fill("name", viewer)
	equal(t, "the status for a user that exists", setPassword("taken over", "taken over", "Create the user"), http.StatusConflict)
	b.Fill("name", "dana")
	equal(t, "the status for two passwords", setPassword("first secret", "second secret", "Create the user"), http.StatusUnprocessableEntity)
	equal(t, "a password in the page", eval[bool](b, `() => document.documentElement.outerHTML.includes("first secret")`), false)
	b.Check("new-user")
	setPassword("first secret", "first secret", "Create the user")
	b.Want("Created user dana.", "dana SCRAM-SHA-256 SCRAM-SHA-512")
	b.Follow("Change the password of dana")
	setPassword(password, password, "Change the password")
	b.Want("Changed the password of dana.")

	b.Follow("ACLs")
	b.Follow("New rule")
	b.Fill("user", "dana")
	b.Fill("name", "pay*")
	b.Click("[value=read]")
	b.Click("[value=describe-configs]")
	equal(t, "the status for a pattern", b.Follow("Add the rule"), http.StatusUnprocessableEntity)
	b.Check("new-rule")
	b.Fill("name", "pay")
	b.Click("prefixed")
	b.Follow("Add the rule")
	b.Want("User:dana allow read, describe-configs topic starting with pay any")
	c.awaitMetadata(t)
	dana := visit(t, "dana", "topics/payments/records")

	b.Post("access/acls/new", "effect", "deny", "user", "dana", "type", "topic", "name", "payments", "operation", "read")
	b.Want("Deny access?")
	b.Follow("Add the rule")
	c.awaitMetadata(t)
	equal(t, "a denied read", dana.Try("topics/payments/records"), http.StatusForbidden)
	for _, left := range []int{1, 0} {
		b.Go("access/acls?q=dana")
		b.Follow(`a[href^="access/acls/remove"]`)
		b.Screenshot("remove-rule")
		b.Follow("Remove the rule")
		b.Want("Removed: ", "User:viewer allow read topic orders")
		b.Go("access/acls?q=dana")
		equal(t, "dana's rules", len(b.Texts("tbody th")), left)
	}

	b.Follow("Quotas")
	b.Follow("Set a quota")
	b.Fill("user", "dana")
	b.Fill("client-is", "default")
	b.Fill("rate", "fast")
	equal(t, "the status for a bad rate", b.Follow("Set the quota"), http.StatusUnprocessableEntity)
	b.Check("set-quota")
	b.Fill("rate", "2 MiB/s")
	b.Follow("Set the quota")
	b.Want("dana default producer_byte_rate 2 MiB/s")
	b.Follow(`a[href^="access/quotas/set"][href*=dana]`)
	b.Fill("rate", "3MiB")
	b.Follow("Set the quota")
	b.Want("dana default producer_byte_rate 3 MiB/s")
	b.Follow(`a[href^="access/quotas/remove"][href*=dana]`)
	b.Follow("Remove the quota")
	b.WantNot("dana default")

	equal(t, "deleting oneself", b.Post("access/users/admin/delete", "confirm", "yes"), http.StatusUnprocessableEntity)
	b.Go("access")
	b.Follow("Delete dana")
	b.Screenshot("delete-user")
	b.Follow("Delete the user")
	b.Want("Deleted user dana.")
	equal(t, "the session of a deleted user", dana.Try("topics"), http.StatusUnauthorized)
	if logs := c.Logs(2000); strings.Contains(logs, "first secret") || !strings.Contains(logs, "Created user dana.") {
		t.Error("the log has a password, or lacks the change")
	}
}

// An auditor sees everything about access, and may change none of it.
//
//test:long
func TestAccessCannotBeChangedWithoutPermission(t *testing.T) {
	c := shared(t)
	must.NoError(t, c.CreateUser(step(t), "inspector"))
	must.NoError(t, c.Allow(step(t), kadm.NewACLs().Allow("User:inspector").Clusters().Operations(kadm.OpDescribe, kadm.OpDescribeConfigs)))
	c.awaitMetadata(t)
	b := visit(t, "inspector", "")
	lists := func() (all []string) {
		for _, address := range []string{"access", "access/acls", "access/quotas"} {
			b.Go(address)
			b.WantNot("New user", "New rule", "Set a quota", "Remove", "Delete", "Change")
			all = append(all, b.Texts("tbody tr")...)
		}
		return all
	}
	before := lists()
	for address, fields := range map[string][]string{
		"access/new-user":              {"name", "eve", "new-password", "x", "repeated", "x"},
		"access/users/admin/password":  {"new-password", "x", "repeated", "x"},
		"access/users/checkout/delete": {"confirm", "yes"},
		"access/acls/new":              {"effect", "allow", "user", "inspector", "type", "cluster", "operation", "all"},
		"access/quotas/set":            {"user-is", "named", "user", "checkout", "quota", "producer_byte_rate", "rate", "1MiB"},
		"access/quotas/remove?user-is=named&user=checkout&quota=producer_byte_rate":          {"confirm", "yes"},
		"access/acls/remove?principal=User:viewer&host=*&type=2&name=orders&operations=read": {"confirm", "yes"},
	} {
		equal(t, "the form at "+address, b.Try(address), http.StatusForbidden)
		equal(t, address, b.Post(address, fields...), http.StatusForbidden)
	}
	equal(t, "the lists", lists(), before)
}
