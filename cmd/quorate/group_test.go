package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/adminclient"
)

func TestGroupReset(t *testing.T) {
	s := newSession(t)
	s.ok("", "topic create t -p 2 -c retention.ms=-1")
	producer := s.client(kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i, value := range []string{"a", "b", "c", "d", "e"} {
		r := &kgo.Record{Value: []byte(value), Timestamp: time.Date(2020, 1, 1+i, 0, 0, 0, 0, time.UTC)}
		s.must(producer.ProduceSync(s.ctx, r).FirstErr())
	}
	s.ok("", "topic trim t -p 0 --before-offset 1")

	s.ok(`\nt 0 - 3 2\nt 1 - 0 0\n$`, "group reset g --topic t --to +2 --dry-run")
	s.fails(cli.ExitFailure, "there is no group", "group describe g")
	s.ok(`"previous": -1,\n "offset": 3,`, "group reset g --topic t --to 3 -o json")
	s.warned("--to 3 is outside 1 partition")
	s.ok(`\ng Empty 1 2\n`, "group list")
	s.ok(`^d\ne\n$`, "consume t -g g -e")
	for _, step := range [][2]string{
		{"-1", "5 4 1"}, {"earliest", "4 1 4"}, {"2020-01-02T12:00:00Z", "1 2 3"}, {"0", "2 1 4"}, {"2021-01-01", "1 5 0"}, {"-99", "5 1 4"}, {"latest", "1 5 0"},
	} {
		s.ok(`\nt 0 `+step[1]+`\n$`, "group reset g --topic t -p 0 --to "+step[0])
	}
	s.fails(cli.ExitFailure, `there is no topic "u"`, "group reset g --topic t --topic u --to earliest")
	s.fails(cli.ExitFailure, "has no partition 2", "group reset g --topic t -p 2 --to earliest")
	s.fails(cli.ExitUsage, "needs a group, --topic and --to", "group reset g --to earliest")
	s.fails(cli.ExitUsage, "--to is given more than once", "group reset g --topic t --to earliest --to latest")
	s.ok(`\ng Empty consumer 1 0\n`, "group list")

	// Members of either protocol that have committed nothing.
	for group, opts := range map[string][]kgo.Opt{"classic": nil, "modern": {kgo.ServerSideBalancer()}} {
		member := s.client(append(opts, kgo.ConsumerGroup(group), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())...)
		s.must(member.PollFetches(s.ctx).Err())
		s.ok(`\n`+group+` \w+ consumer 1 4\n`, "group list")
		s.fails(cli.ExitFailure, "it is active, with 1 member; stop its consumers first", "group reset --topic t --to latest "+group)
		s.fails(cli.ExitFailure, "it is active", "group reset --topic t --to latest --dry-run "+group)
		s.must(member.CommitRecords(s.ctx, &kgo.Record{Topic: "t", Offset: 2, LeaderEpoch: -1}))
		s.ok(`\nt 0 3 5 2 \S+ \S+\nt 1 - 0 0 \S+ \S+\n$`, "group describe "+group)
	}
}

// requestCounter counts a client's requests.
type requestCounter struct{ atomic.Int64 }

func (c *requestCounter) OnBrokerWrite(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	c.Add(1)
}

func TestGroupListAsksForAllGroupsAtOnce(t *testing.T) {
	s := newSession(t, "authorizer.enable=true", "allow.everyone.if.no.acl.found=true")
	s.ok("", "produce t a b c")
	requests := &requestCounter{}
	adm := kadm.NewClient(s.client(kgo.WithHooks(requests)))
	const n = 40
	for i := range n {
		s.must(adm.CommitAllOffsets(s.ctx, fmt.Sprint("g", i), kadm.Offsets{"t": {0: {Topic: "t", At: 1, LeaderEpoch: -1}}}))
	}
	s.ok("", "acl add --deny --user * --operation all --group g0")
	counted := s.client(kgo.WithHooks(requests))
	groups, err := kadm.NewClient(counted).ListGroups(s.ctx)
	s.must(err)
	requests.Store(0)
	list, err := adminclient.SummarizeGroups(s.ctx, counted, groups)
	lags := map[string]int64{}
	for _, g := range list {
		if g.Lag != nil {
			lags[g.Group] = *g.Lag
		}
	}
	if err != nil || len(lags) != n-1 || lags["g1"] != 2 || requests.Load() >= n/2 {
		t.Errorf("got %v, %v with %d requests, want a lag of 2 in %d groups with few requests", lags, err, requests.Load(), n-1)
	}
}

// oddName has one of each kind of character that must not reach a terminal.
const oddName = "a\x1b[2K\n\t\x7f\u009b\u202eb"

func TestNamesAreEscaped(t *testing.T) {
	s := newSession(t)
	s.ok("", "topic create t")
	s.transaction(oddName, "t", "x")
	member := s.client(kgo.ConsumerGroup(oddName), kgo.ClientID(oddName), kgo.ConsumeTopics("t"))
	s.must(member.PollFetches(s.ctx).Err())
	var listed []adminclient.GroupSummary
	if err := json.Unmarshal([]byte(s.ok("", "group list -o json")), &listed); err != nil || len(listed) != 1 || listed[0].Group != oddName {
		t.Errorf("got %v, %v, want the exact name", listed, err)
	}
	for _, line := range []string{
		"group list", "group describe NAME", "group delete NAME", "group reset NAME --topic t --to 0", "txn list", "txn describe NAME",
		"txn abort NAME", "txn abort NAME", "topic create NAME", "topic describe NAME", "topic delete NAME", "produce NAME x",
	} {
		out, _ := s.run(strings.ReplaceAll(line, "NAME", oddName))
		out += s.stderr
		if !strings.Contains(out, `a\x1b[2K\n\t`) || strings.ContainsAny(out, "\x1b\t\x7f\u009b\u202e") {
			t.Errorf("%s: %q", line, out)
		}
	}
}

func TestNamesGivenTwiceCountOnce(t *testing.T) {
	s := newSession(t)
	s.ok(`^created a: .*\ncreated b: .*\n$`, "topic create a b a")
	s.ok(`^TOPIC.*\na 0 .*\n$`, "group reset g --topic a --topic a --to 0")
	s.ok(`^deleted g\n$`, "group delete g g")
	s.ok(`^deleted a\ndeleted b\n$`, "topic delete a b a")
}

func TestGroupResetCountsRecordsInJSON(t *testing.T) {
	s := newSession(t)
	s.ok("", "topic create t -p 1")
	s.transaction("first", "t", "a", "b")(kgo.TryCommit)
	s.transaction("second", "t", "c")(kgo.TryCommit)
	s.ok(`^a\nb\nc\n$`, "consume t -o start -n 3") // waits for the markers
	s.ok("", "group reset g --topic t --to 0")
	s.ok(`"skipped": 4,\n "repeated": 0,\n "skipped_records": 3,\n "repeated_records": 0\n`, "group reset g --topic t --to 4 -o json")
	const back = "group reset g --topic t --to 2020-01-02T12:00:00+01:00 --dry-run -o "
	s.ok(`"repeated": 4,\n "skipped_records": 0,\n "repeated_records": 3,\n "time": "2020-01-02T11:00:00Z"\n`, back+"json")
	s.ok(`\n repeated: 4\n repeated_records: 3\n`, back+"yaml")
}
