//go:build integration

package console

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

//test:long
func TestTopicsList(t *testing.T) {
	b := visit(t, admin, "topics")
	names := func() []string { return b.Texts("tbody th a") }
	if want := []string{"clickstream", "customers", hostileTopic, "orders", "payments", "sensors"}; !slices.Equal(names(), want) {
		t.Errorf("got %q, want %q", names(), want)
	}
	b.Want("clickstream in sync isr × 3 12", "KiB")
	b.Check("topics")

	b.Follow("Partitions")
	if got := names()[:2]; !slices.Equal(got, []string{"clickstream", "orders"}) {
		t.Errorf("the topics with the most partitions are %q", got)
	}
	b.Follow("Show internal topics")
	b.Fill("q", " CONSUMER_off ")
	b.Follow("Filter")
	b.Want("__consumer_offsets internal")
	b.Fill("q", markup)
	b.Follow("Filter")
	b.Want("No topic matches “" + markup)
}

//test:long
func TestTopicPages(t *testing.T) {
	b := visit(t, admin, "topics/orders")
	b.Want("Partitions 6 in sync", "3 replicas", "of one copy")
	b.WantNot("incomplete")
	b.Check("topic")
	b.Follow("Settings")
	b.Want("retention.ms 2592000000 (30 d) topic", "segment.bytes 1073741824 (1 GiB) default")
	b.Check("topic-settings")

	b.Go("topics/" + hostileTopic)
	b.Want("Records 8")
	b.Check("topic-hostile")
	b.Try("topics/absent")
	b.WantStatus(http.StatusNotFound)
	b.Want(`There is no topic "absent"`)
}

//test:long
func TestLifeOfATopic(t *testing.T) {
	c := shared(t)
	b := visitAt(t, c.ProxiedRoot, admin, "topics")
	t.Cleanup(func() { _, _ = c.Admin.DeleteTopic(step(t), "new") }) // in case the test fails
	b.Follow("Create topic")
	b.Fill("name", " new ")
	b.Fill("partitions", "55")
	b.Fill("replicas", "9")
	b.Fill("retention.ms", "3 Days")
	b.Fill("settings", "\n Max.Message.Bytes = 2 MiB\n")
	b.Follow("Create topic")
	b.WantStatus(http.StatusUnprocessableEntity)
	b.Want("INVALID_REPLICATION_FACTOR")
	b.Check("topic-create")
	b.Fill("replicas", "1")
	b.Follow("Create topic")
	b.Want("Created topic new with 55 partitions and 1 replica.", "1–50 of 55 partitions")
	if b.Address() != "topics/new" {
		t.Errorf("the address to share is %s", b.Address())
	}
	b.Follow("Next")
	b.Want("51–55 of 55 partitions")
	b.WantNot("Created")

	b.Follow("Add partitions")
	b.Fill("partitions", "55")
	b.Follow("Add partitions")
	b.Want("enter a larger number")
	b.Check("topic-grow")
	b.Fill("partitions", "56")
	b.Follow("Add partitions")
	b.Want("Topic new now has 56 partitions.", "of 56 partitions")

	changeRetention(b)

	b.Go("topics/new")
	b.Follow("Delete")
	b.Want("Delete topic new?", "56 partitions with")
	b.Check("topic-delete")
	b.Fill("confirm", "orders")
	b.Follow("Delete the topic")
	b.Want("The name does not match")
	b.Fill("confirm", "new")
	b.Follow("Delete the topic")
	b.Want("Deleted topic new.", "6 topics")
	if log := c.Logs(500); !strings.Contains(log, "Deleted topic new.") || !strings.Contains(log, "User:admin") {
		t.Errorf("the log does not say who deleted the topic:\n%s", log)
	}
}

func changeRetention(b *browser) {
	b.Follow("Settings")
	b.Want("max.message.bytes 2097152 (2 MiB) topic", "retention.ms 259200000 (3 d) topic")
	b.Follow("retention.ms")
	b.Fill("value", markup)
	b.Follow("Save")
	b.WantStatus(http.StatusUnprocessableEntity)
	b.Check("topic-setting")
	b.Fill("value", "30d")
	b.Follow("Save")
	b.Want("Changed retention.ms of topic new", "retention.ms 2592000000 (30 d) topic")

	b.Follow("retention.ms")
	b.Follow("Remove the topic’s value")
	b.Want("permanently delete from topic new", "records older than 7 d")
	b.Follow("Change the setting")
	b.Want("retention.ms 604800000 (7 d) default")
}

//test:long
func TestTopicsOfARestrictedUser(t *testing.T) {
	b := visit(t, viewer, "topics?internal=1")
	b.Want("orders", "1 topic")
	b.WantNot("payments", "__consumer_offsets", "Create topic", "Size", "incomplete")
	b.Follow("orders")
	b.WantNot("Delete", "Add partitions", "incomplete")
	for _, address := range []string{"topics/payments", "topics/absent", "topics/payments/delete", "topics/orders/settings"} {
		b.Try(address)
		b.WantStatus(http.StatusForbidden)
	}
	b.Check("forbidden")
	for _, form := range [][]string{
		{"new-topic", "name", "mine"},
		{"topics/orders/delete", "confirm", "orders"},
		{"topics/orders/partitions", "partitions", "7"},
		{"topics/orders/settings/retention.ms", "value", "1", "confirm", "yes"},
	} {
		b.Post(form[0], form[1:]...)
		b.WantStatus(http.StatusForbidden)
	}
	b.Go("topics/orders")
	b.Want("Partitions 6")
}

//test:long
func TestTopicsOfAUserWithoutPermissions(t *testing.T) {
	b := visit(t, hostileUser, "topics")
	b.Want("No topics to show")
	b.Check("topics-empty")
}

//test:long
func TestTopicsInAReadOnlyConsole(t *testing.T) {
	b := visitAt(t, shared(t).ReadOnlyRoot, admin, "topics")
	b.Want("Read-only")
	b.WantNot("Create topic")
	b.Follow("orders")
	b.WantNot("Delete", "Add partitions")
	b.Post("topics/orders/delete", "confirm", "orders")
	b.WantStatus(http.StatusForbidden)
	b.Want("This console is read-only")
}
