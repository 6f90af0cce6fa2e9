//go:build integration

package console

import (
	"context"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

func (c *cluster) trim(t *testing.T, topic string, before int64) {
	t.Helper()
	deleted, err := c.Admin.DeleteRecords(step(t), kadm.Offsets{topic: {0: {Topic: topic, At: before}}})
	must.NoError(t, err, deleted.Error())
}

func (c *cluster) committed(t *testing.T, group, topic string) int64 {
	t.Helper()
	offsets, err := c.Admin.FetchOffsets(step(t), group)
	must.NoError(t, err)
	return offsets[topic][0].At
}

// cli runs a command as admin, and returns what it has printed on stderr.
func (c *cluster) cli(t *testing.T, line string) string {
	t.Helper()
	login := []string{"--bootstrap", c.Node(1).Client, "--user", admin, "--password-file", filepath.Join(workDir, "password")}
	_, stderr, err := c.Run(step(t), append(strings.Fields(line), login...)...)
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, stderr)
	}
	return stderr
}

//test:long
func TestResetAfterATrim(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "trimmed", 1)
	c.writeNumbered(t, "trimmed", 1, 84)
	c.commit(t, "laggard", "trimmed", 5)
	b := visit(t, admin, "groups/laggard/reset?to=10")
	b.Want("The table counts offsets", "skip 5 records")
	c.trim(t, "trimmed", 7)
	equal(t, "the status for another count", b.Follow("Reset 1 offset"), http.StatusConflict)
	b.Want("skip 3 records")

	c.trim(t, "trimmed", 70)
	equal(t, "the status for a deleted offset", b.Follow("Reset 1 offset"), http.StatusConflict)
	b.Want("the records at a new offset were deleted", "The target is outside 1 partition", "trimmed 0 5 70 0 14")
	equal(t, "the offset after the refusals", c.committed(t, "laggard", "trimmed"), int64(5))
	b.Follow("Reset 1 offset")
	equal(t, "the offset", c.committed(t, "laggard", "trimmed"), int64(70))

	equal(t, "the status for a time in the future", b.Try("groups/laggard/reset?to=2206-01-31"), http.StatusUnprocessableEntity)
	b.Want("in the future")
}

//test:long
func TestAResetOfAllStillCoversAll(t *testing.T) {
	s := subject{shared(t), t, "widening"}
	s.group()
	grow := func() {
		_, err := s.Admin.CreatePartitions(step(t), 1, s.name)
		must.NoError(t, err)
		s.awaitMetadata(t)
		s.awaitTopic(t, s.name, true)
	}
	b := visit(t, admin, "groups/widening/reset?to=earliest")
	grow()
	equal(t, "the status after a new partition", b.Follow("Reset 2 offsets"), http.StatusConflict)
	b.Want("a topic has got more partitions")

	s.commit(t, s.name, "customers", 0)
	equal(t, "the status after a new topic", b.Follow("Reset 3 offsets"), http.StatusConflict)
	b.Want("the group's topics have changed")
	equal(t, "the offset after the refusals", s.committed(t, s.name, s.name), int64(1))

	b.Go("groups/widening/reset?to=earliest&topic=widening&partitions=0")
	grow()
	equal(t, "the status for a named partition", b.Follow("Reset 1 offset"), http.StatusOK)
	equal(t, "the offset", s.committed(t, s.name, s.name), int64(0))
}

//test:long
func TestResetOfAShareGroupIsCounted(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "chores", 1)
	c.writeNumbered(t, "chores", 1, 220)
	_, err := c.Admin.AlterShareGroupOffsets(step(t), "helpers", kadm.Offsets{"chores": {0: {At: 0}}})
	must.NoError(t, err)
	t.Cleanup(func() { _, _ = c.Admin.DeleteGroup(step(t), "helpers") })
	member := c.Client(t, kgo.ShareGroup("helpers"), kgo.ConsumeTopics("chores"))
	taken := member.PollFetches(step(t)).Records()
	equal(t, "records in the first poll", len(taken), 220)
	for _, r := range taken {
		if r.Offset == 0 || r.Offset == 100 {
			r.Ack(kgo.AckRelease)
		} else {
			r.Ack(kgo.AckAccept)
		}
	}
	must.NoError(t, member.FlushAcks(step(t)))
	member.Close()

	b := visit(t, admin, "groups/helpers")
	for to, want := range map[string]string{"latest": "skip 2 records", "earliest": "read 218 records again", "69": "skip 1 record and read 150 records again"} {
		b.Go("groups/helpers/reset?to=" + to)
		b.Want("It will " + want + ".")
		if got := c.cli(t, "group reset helpers --topic chores --dry-run --to "+to); !strings.Contains(got, "would "+want+"\n") {
			t.Errorf("the command line says %q, want %q", got, want)
		}
	}
	b.Go("groups/helpers/reset?to=69")
	b.Want("chores 0 0 69 +1, -150 151")
	b.Follow("Reset 1 offset")
	b.Want("chores 0 – 69 220 151")
}

// resetMirroredGroup is a part of TestMirrors, whose mirror copies the group.
func resetMirroredGroup(t *testing.T, c *cluster, b *browser, atSource func(args ...string)) {
	const warning = "mirror old copies this group; its offsets in legacy-orders will no longer be copied"
	if got := c.cli(t, "group reset legacy-billing --topic legacy-orders --to earliest --dry-run"); !strings.Contains(got, warning) {
		t.Errorf("the command line says %q", got)
	}
	b.Go("groups/legacy-billing/reset?to=earliest")
	b.Want(warning, "read 1 record again", "can still move while the mirror copies")
	consumed := func() (sum int64) {
		offsets, err := c.Admin.FetchOffsets(step(t), "legacy-billing")
		must.NoError(t, err)
		offsets.Each(func(o kadm.OffsetResponse) { sum += o.At })
		return sum
	}
	atSource("group", "reset", "legacy-billing", "--topic", "legacy-orders", "--to", "latest")
	must.NoError(t, lab.Await(step(t), "the copy of the offsets", func(context.Context) (bool, string) { return consumed() == 2, "older offsets" }))
	equal(t, "the status after the mirror has moved the offsets", b.Follow("button.danger"), http.StatusOK)
	equal(t, "the sum of the offsets", consumed(), int64(0))
	b.Go("mirrors/old")
	b.Reload("legacy-billing moved")

	b.Go("groups/analytics/reset?to=earliest")
	b.WantNot("mirror old", "can still move")
	b.Go("topics/legacy-orders/produce")
	b.Want("You cannot write records here", "mirror of old")
	for _, page := range []string{"empty", "partitions"} {
		equal(t, page, b.Try("topics/legacy-orders/"+page), http.StatusUnprocessableEntity)
	}
}

//test:long
func TestGroupSettingsTakeUnitsAndCheckTheirTopic(t *testing.T) {
	c := shared(t)
	_, err := c.Admin.AlterShareGroupOffsets(step(t), "porters", kadm.Offsets{"customers": {0: {At: 0}}})
	must.NoError(t, err)
	t.Cleanup(func() { _, _ = c.Admin.DeleteGroup(step(t), "porters") })
	b := visit(t, admin, "groups/porters/settings")
	b.Fill("share.record.lock.duration.ms", "45 s")
	b.Fill("errors.deadletterqueue.topic.name", "dlq.porters")
	b.Follow("Save")
	b.Want("share.record.lock.duration.ms=45000", "Topic dlq.porters does not exist")
	b.Follow("porters")
	b.Want("Topic dlq.porters does not exist")
	equal(t, "links to the topic", len(b.Texts("#dead-letters a")), 0)

	s := subject{c, t, "dlq.porters"}
	s.CreateTopic(t, s.name, 1)
	b.Go("groups/porters")
	b.Want("takes no dead letters until it has errors.deadletterqueue.group.enable=true")
	s.setTopic("errors.deadletterqueue.group.enable", "true")
	b.Go("groups/porters")
	equal(t, "the remark", b.Texts("#dead-letters"), []string{"Dead letters go to dlq.porters."})
}
