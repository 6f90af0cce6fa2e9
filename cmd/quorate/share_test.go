package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
)

func TestWhereAShareGroupBegins(t *testing.T) {
	s := newSession(t)
	s.ok("", "produce t a b c")
	s.ok(`^b\nc\n$`, "consume t --share last -o -2 -e")
	s.ok(`^$`, "consume t --share last -o beginning -e")
	s.warned("--offset is ignored: group last continues where it stopped")

	s.ok("", "group alter late -c share.auto.offset.reset=LATEST")
	s.ok(`^$`, "consume t --share late -e")
	s.ok("", "group alter told -c share.auto.offset.reset=latest")
	s.ok(`^a\n$`, "consume t --share told -o start -n 1")

	s.ok(`\nt 0 - 2 1\n$`, "group reset made --share --topic t --to 2")
	s.ok(`"committed": 2,(.|\n)*"kind": "share"`, "group describe made -o json")
	s.ok(`^c\n$`, "consume t --share made -e")
}

func TestShareRefusals(t *testing.T) {
	s := newSession(t)
	s.ok("", "produce t a")
	s.ok("", "consume t -g plain -e")
	s.ok("", "consume t --share queue -e")
	s.fails(cli.ExitFailure, `group "plain" is not a share group`, "consume t --share plain")
	s.fails(cli.ExitFailure, `group "plain" is not a share group`, "group reset plain --share --topic t --to 0")
	s.fails(cli.ExitFailure, "if it is a share group, use --share", "consume t -g queue")
	s.fails(cli.ExitFailure, `there is no topic "u"`, "consume u --share queue")
	s.fails(cli.ExitUsage, "the broker assigns the partitions", "consume t --share queue -p 0")
	s.fails(cli.ExitUsage, "set share.isolation.level", "consume t --share queue --isolation committed")
	s.fails(cli.ExitUsage, "--share and --group cannot be used together", "consume t --share queue -g plain")
	s.fails(cli.ExitUsage, "needs a group, and --config or --unset", "group alter queue")
	s.fails(cli.ExitFailure, "must be from 2 to 10", "group alter queue -c share.delivery.count.limit=20")
	s.fails(cli.ExitFailure, `there is no setting "nope"`, "group alter queue --unset nope")
}

func TestShareLagLeavesOutFinishedRecords(t *testing.T) {
	s := newSession(t, "authorizer.enable=true", "allow.everyone.if.no.acl.found=true")
	s.ok("", "produce t a b c")
	s.ok("", "group reset hidden --share --topic t --to 0")
	s.ok("", "acl add --deny --user * --operation all --group hidden")
	s.ok("", "group reset g --share --topic t --to 0")
	holder := s.client(kgo.ShareGroup("g"), kgo.ConsumeTopics("t"), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict())
	s.must(holder.PollRecords(s.ctx, 1).Err())
	s.ok(`^[bc]\n$`, "consume t --share g -n 1")
	s.ok(`\nt 0 0 3 2\n`, "group describe g")
	s.ok(`\ng Stable share 1 2\n`, "group list")
}

func TestShareResetCountsUnfinishedRecords(t *testing.T) {
	s := newSession(t)
	s.ok("", "produce t a b c d e")
	s.ok("", "group reset g --share --topic t --to 0")
	worker := s.client(kgo.ShareGroup("g"), kgo.ConsumeTopics("t"))
	taken := worker.PollFetches(s.ctx).Records()
	if len(taken) != 5 {
		t.Fatalf("got %d records", len(taken))
	}
	worker.MarkAcks(kgo.AckAccept, taken[1], taken[2], taken[4])
	worker.MarkAcks(kgo.AckRelease, taken[0], taken[3])
	s.must(worker.FlushAcks(s.ctx))
	worker.Close()
	for to, want := range map[string]string{
		"latest": "skip 2 records\n", "2": "skip 1 record and read 2 records again\n", "earliest": "would read 3 records again\n", "-1h": "at or after 20",
	} {
		s.ok("", "group reset g --topic t --dry-run --to "+to)
		if !strings.Contains(s.stderr, want) {
			t.Errorf("to %s: got %q, want %q", to, s.stderr, want)
		}
	}
	s.ok(`"skipped": 1,\n "repeated": 2,\n "skipped_records": 1,\n "repeated_records": 2\n`, "group reset g --topic t --to 2 -o json")
}

func TestShareDrainPassesMarkers(t *testing.T) {
	s := newSession(t)
	s.ok("", "topic create t")
	s.transaction("kept", "t", "a")(kgo.TryCommit)
	s.transaction("dropped", "t", "b")(kgo.TryAbort)
	s.ok(`^a\nb\n$`, "consume t --share all -e")
	s.ok("", "group alter strict -c share.isolation.level=read_committed")
	s.ok(`^a\n$`, "consume t --share strict -e")
}
