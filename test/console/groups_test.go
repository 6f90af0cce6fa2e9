//go:build integration

package console

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/test/must"
)

// commit gives a group offsets in the partitions 0, 1, ... of a topic, until the test ends.
func (c *cluster) commit(t *testing.T, group, topic string, offsets ...int64) {
	t.Helper()
	var all kadm.Offsets
	for partition, offset := range offsets {
		all.AddOffset(topic, int32(partition), offset, -1)
	}
	must.NoError(t, c.Admin.CommitAllOffsets(step(t), group, all))
	t.Cleanup(func() { _, _ = c.Admin.DeleteGroup(step(t), group) }) // the test may have deleted it
}

//test:long
func TestGroups(t *testing.T) {
	b := visit(t, admin, "groups")
	equal(t, "the group with the greatest lag", b.Texts("#groups tbody th")[0], "analytics")
	b.Want("billing Stable 2 orders, payments", "shipping Stable 1 orders", frame.Visible(hostileGroup))
	b.Check("groups")

	b.Follow("shipping")
	b.Want("consumer protocol", "shipping-1", "orders 0, 1, 2, 3, 4, 5")
	b.Go("groups?topic=payments")
	equal(t, "the groups of a topic", b.Texts("#groups tbody th"), []string{"billing"})
	b.Follow("billing")
	b.Want("classic protocol", "billing-1", "billing-2", "payments 0 – 0 5 4") // the last record is in an open transaction
}

//test:long
func TestGroupHistory(t *testing.T) {
	b := visit(t, admin, "groups/billing")
	b.awaitElement("#charts canvas")
	b.Check("group")
}

//test:long
func TestGroupsArePaged(t *testing.T) {
	c := shared(t)
	for n := range 55 {
		c.commit(t, fmt.Sprintf("batch-%02d", n), "customers", 0)
	}
	b := visit(t, admin, "groups?sort=name")
	b.Fill("q", "BATCH")
	b.Follow("Filter")
	b.Follow("Next")
	equal(t, "the second page", b.Texts("#groups tbody th"), []string{"batch-50", "batch-51", "batch-52", "batch-53", "batch-54"})
}

//test:long
func TestHostileGroup(t *testing.T) {
	c := shared(t)
	b := visit(t, admin, "groups")
	b.Follow(frame.Visible(hostileGroup))
	b.Want(frame.Visible(hostileClient), hostileTopic)
	b.Check("group-hostile")
	equal(t, "the status of deleting an active group", b.Follow("Delete"), http.StatusConflict)
	b.Want("has 1 member")

	for _, name := range []string{"..", "\n" + hostileGroup} {
		c.commit(t, name, hostileTopic, 1)
		b.Go("groups")
		b.Follow(frame.Visible(name))
		b.Follow("Reset offsets")
		b.Fill("to", "+2")
		b.Follow("Preview")
		b.Follow("Reset 1 offset")
		b.Want(hostileTopic + " 0 – 3 8 5")
		b.Follow("Delete")
		b.Follow("Delete the group")
		b.Want("Deleted group " + frame.Visible(name))
	}
}

//test:long
func TestResetAndDeleteGroup(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "invoices", 2)
	c.writeNumbered(t, "invoices", 2, 20)
	c.commit(t, "mailer", "invoices", 2, 9)
	committed := func() []int64 {
		offsets, err := c.Admin.FetchOffsets(step(t), "mailer")
		must.NoError(t, err)
		return []int64{offsets["invoices"][0].At, offsets["invoices"][1].At}
	}
	b := visit(t, admin, "groups/mailer")
	b.Want("invoices 0 – 2 10 8", "invoices 1 – 9 10 1")
	b.Follow("Reset offsets")
	b.Fill("to", "yesterday")
	equal(t, "the status for a bad target", b.Follow("Preview"), http.StatusUnprocessableEntity)
	b.Fill("to", " Latest ")
	b.Follow("Preview")
	b.Want("invoices 0 2 10 +8 0", "skip 9 records")
	b.Check("group-reset")
	equal(t, "the offsets after the preview", committed(), []int64{2, 9})

	c.writeNumbered(t, "invoices", 2, 20) // latest has moved, but the preview counts
	b.Follow("Reset 2 offsets")
	b.Want("Reset 2 offsets of group mailer.")
	equal(t, "the offsets after the reset", committed(), []int64{10, 10})

	b.Go("groups/mailer/reset?to=earliest&partitions=1")
	b.Want("read 10 records again")
	c.commit(t, "mailer", "invoices", 11, 11)
	equal(t, "the status of an outdated preview", b.Follow("Reset 1 offset"), http.StatusConflict)
	equal(t, "the offsets after that", committed(), []int64{11, 11})

	b.Try("groups/shipping/reset?to=earliest")
	b.Want("it is active, with 1 member")
	b.WantNot("overwrites")

	b.Go("groups/mailer")
	b.Follow("Delete")
	b.Want("group mailer", "2 offsets in invoices")
	b.Follow("Delete the group")
	b.Want("Deleted group mailer.")
	equal(t, "the status of the deleted group", b.Try("groups/mailer"), http.StatusNotFound)
}

//test:long
func TestTransactions(t *testing.T) {
	b := visit(t, admin, "transactions")
	equal(t, "transactions", b.Texts("#transactions tbody th"), []string{"checkout-1", frame.Visible(hostileTxn)})
	b.Want("Ongoing", "3 h payments 0")
	b.Check("transactions")
}

//test:long
func TestGroupsAsViewer(t *testing.T) {
	b := visit(t, viewer, "groups")
	equal(t, "groups", b.Texts("#groups tbody th"), []string{"billing"})
	b.WantNot("payments")
	b.Follow("billing")
	b.Want("orders", "in 6 partitions")
	b.WantNot("payments", "Reset offsets", "Delete")
	b.Follow("Transactions")
	b.Want("No open transactions")
	for _, address := range []string{"groups/analytics", "groups/absent", "groups/billing/reset", "groups/billing/delete"} {
		equal(t, address, b.Try(address), http.StatusForbidden)
	}
	wantNoGroupChanges(t, b)
}

// A member's assignment must not reveal a topic that the user may not describe.
//
//test:long
func TestAssignmentsFollowTheACLs(t *testing.T) {
	c := shared(t)
	t.Cleanup(func() { _, _ = c.Admin.DeleteGroup(step(t), "audit") }) // after its member has left
	c.Client(t, kgo.ConsumerGroup("audit"), kgo.ConsumeTopics("customers", "payments"), kgo.DisableAutoCommit())
	must.NoError(t, c.CreateUser(step(t), "auditor"))
	must.NoError(t, c.Allow(step(t), kadm.NewACLs().Allow("User:auditor").Topics("customers").Groups("audit", "shipping").Operations(kadm.OpDescribe)))
	c.awaitMetadata(t)
	b := visit(t, "auditor", "groups/shipping")
	b.Want("they read a topic that you may not describe")
	b.WantNot("orders")
	b.Try("groups/audit")
	b.Reload("customers 0, 1, 2")
	b.WantNot("payments")
}

//test:long
func TestGroupsReadOnly(t *testing.T) {
	b := visitAt(t, shared(t).ReadOnlyRoot, admin, "groups/analytics")
	b.WantNot("Reset offsets", "Delete")
	wantNoGroupChanges(t, b)
}

func wantNoGroupChanges(t *testing.T, b *browser) {
	t.Helper()
	equal(t, "the status of a reset", b.Post("groups/analytics/reset", "plan", "clickstream 0 0"), http.StatusForbidden)
	equal(t, "the status of a new setting", b.Post("groups/analytics/settings", "consumer.session.timeout.ms", "50000"), http.StatusForbidden)
	equal(t, "the status of a deletion", b.Post("groups/analytics/delete", "confirm", "yes"), http.StatusForbidden)
}

//test:long
func TestGroupThatNeverCommits(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "letters", 2)
	c.writeNumbered(t, "letters", 2, 20)
	c.commit(t, "stopped", "letters", 2)
	t.Cleanup(func() { _, _ = c.Admin.DeleteGroup(step(t), "silent") }) // after its member has left
	c.Client(t, kgo.ConsumerGroup("silent"), kgo.ClientID("reader"), kgo.ConsumeTopics("letters"), kgo.DisableAutoCommit())
	b := visit(t, admin, "topics/letters")
	b.Follow("Consumer groups")
	b.Reload("silent Stable 1 letters 20")
	b.Want("stopped Empty 0 letters 18")
	b.Follow("silent")
	b.Want("letters 1 reader none 10 10")
	b.Check("group-without-commits")

	_, err := c.Admin.DeleteRecords(step(t), kadm.Offsets{"letters": {0: {Topic: "letters", At: 10}}})
	must.NoError(t, err)
	b.Go("groups/stopped")
	b.Want("letters 0 – 2 10 0 0 s")
	b.Go("groups/stopped/reset?to=earliest")
	b.Want("It will get its first offset in 1 partition.") // and skip nothing
}
