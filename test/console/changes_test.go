//go:build integration

package console

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/test/must"
)

// ends returns the end offsets of a topic's partitions.
func (c *cluster) ends(t *testing.T, topic string) (ends []int64) {
	t.Helper()
	listed, err := c.Admin.ListEndOffsets(step(t), topic)
	must.NoError(t, err, listed.Error())
	for partition := range int32(len(listed[topic])) {
		ends = append(ends, listed[topic][partition].Offset)
	}
	return ends
}

//test:gate
//test:long
func TestDeleteReachesOnlyTheTopicThatWasShown(t *testing.T) {
	s := subject{shared(t), t, "reborn"}
	s.CreateTopic(t, s.name, 2)
	b := visit(t, admin, "topics/reborn/delete")
	confirm := func() int {
		b.Fill("confirm", s.name)
		return b.Follow("Delete the topic")
	}
	b.Want("2 partitions with 0 records")
	s.replaceTopic()
	equal(t, "the status for a new topic", confirm(), http.StatusConflict)
	b.Want(replaced, "2 partitions with 4 records")
	b.WantNot("every record that arrives")

	s.write(t, &kgo.Record{Topic: s.name})
	equal(t, "the status for new records", confirm(), http.StatusConflict)
	b.Want("records has changed", "with 5 records", "every record that arrives")
	equal(t, "the records", s.ends(t, s.name), []int64{3, 2})

	s.write(t, &kgo.Record{Topic: s.name}) // a topic in use can still be deleted
	confirm()
	b.Want("Deleted topic reborn.")
}

//test:long
func TestDoubleClick(t *testing.T) {
	s := subject{shared(t), t, "clicked"}
	s.CreateTopic(t, s.name, 1)
	b := visit(t, admin, "topics/clicked/produce")
	b.Fill("value", "once")
	b.DoubleClick("Write the record")
	b.Want("Wrote a record to clicked, at offset 0", "sent again")
	b.Follow("Send again")
	b.DoubleClick("Send the record")
	b.Want("to clicked, at offset 1")
	equal(t, "the records", s.ends(t, s.name), []int64{2})

	s.deleteUserAfterwards()
	must.NoError(t, s.Allow(step(t), kadm.NewACLs().Allow("User:clicked").Clusters().Operations(kadm.OpAlter)))
	b.Go("access/new-user")
	b.Fill("name", s.name)
	b.Click("Generate a password")
	generated := eval[string](b, `() => document.getElementById("new-password").value`)
	b.DoubleClick("Create the user")
	b.Want("Created user clicked.")

	b.Follow("Log out")
	b.LogIn(s.name, generated)
	b.Go("access/users/clicked/password")
	b.fillPassword(password)
	b.DoubleClick("Change the password")
	b.Want("Your password was changed. Log in with the new one.")
	equal(t, "the status with the new password", b.LogIn(s.name, password), http.StatusOK)
}

//test:long
func TestACopyFollowsItsKey(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "keyed", 3)
	c.write(t, &kgo.Record{Topic: "keyed", Partition: 2, Key: []byte("21"), Value: []byte("v")}) // by its key, it belongs in 0
	b := visit(t, admin, "topics/keyed/records/2/0/copy")
	b.Fill("value", "edited")
	b.Follow("Write the record")
	b.Want("at offset 1 of partition 2.")

	for _, key := range []string{"a", "b", "c", "d"} {
		b.Go("topics/keyed/records/2/0/copy")
		b.Fill("key", key)
		b.Follow("Write the record")
		b.Want(fmt.Sprintf("of partition %d.", kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: []byte(key)}, 3)))
	}

	b.Go("topics/keyed/produce")
	b.Fill("key", "typed")
	b.Fill("key", "")
	b.Follow("Write the record")
	equal(t, "a key that was erased", b.Texts("#key .absent"), []string{"null"})
	b.Go("topics/keyed/produce")
	b.Fill("key-as", "Text")
	b.Fill("key", "typed")
	b.Fill("key", "")
	b.Follow("Write the record")
	equal(t, "a key that was set to text", b.Texts("#key .absent"), []string{"empty (0 bytes)"})
}

//test:long
func TestRefusalsComeBeforeQuestions(t *testing.T) {
	s := subject{shared(t), t, "squeezed"}
	s.CreateTopic(t, s.name, 1, "cleanup.policy", "compact")
	producer := s.Client(t, kgo.TransactionalID(s.name))
	for range 2 {
		must.NoError(t, producer.BeginTransaction())
		must.NoError(t, producer.ProduceSync(step(t), &kgo.Record{Topic: s.name, Key: []byte("k")}).FirstErr())
		must.NoError(t, producer.EndTransaction(step(t), kgo.TryCommit))
	}
	b := visit(t, admin, "topics/squeezed")
	b.Reload("Records 4 by offsets")
	equal(t, "the status of Empty", b.Follow("Empty"), http.StatusUnprocessableEntity)
	b.Want("only compacted; add delete to its cleanup.policy")
	b.WantNot("to confirm")
	b.Go("topics/squeezed/delete")
	b.Want("1 partition with 2 records") // the other offsets are markers

	s.setTopic("cleanup.policy", "compact,delete")
	b.Go("topics/squeezed/empty")
	b.Want("1 partition with 2 records")
	b.Fill("confirm", s.name)
	b.Follow("Delete the records")
	b.Want("Emptied topic squeezed.")

	for address, want := range map[string]int{
		"topics/__consumer_offsets/empty": http.StatusUnprocessableEntity, "topics/__consumer_offsets/partitions": http.StatusUnprocessableEntity,
		"access/users/nobody/password": http.StatusNotFound, "access/quotas/remove?user-is=named&user=nobody&quota=producer_byte_rate": http.StatusNotFound,
		"access/acls/remove?principal=User:nobody&host=*&type=2&name=orders&operations=read": http.StatusNotFound,
	} {
		equal(t, address, b.Try(address), want)
	}
	b = visit(t, viewer, "topics")
	for _, address := range []string{"new-topic", "topics/orders/delete", "topics/orders/partitions", "topics/orders/records/0/0/resend"} {
		equal(t, address, b.Try(address), http.StatusForbidden)
	}
}
