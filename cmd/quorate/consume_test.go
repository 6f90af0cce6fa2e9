package main

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
)

// numbered returns the lines 1 to n.
func numbered(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintln(&b, i+1)
	}
	return b.String()
}

// writerFunc makes a writer of a function that handles all of its argument or fails.
type writerFunc func(p []byte) error

func (f writerFunc) Write(p []byte) (int, error) {
	if err := f(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

func TestConsumeCommitsOnlyWhatItWrote(t *testing.T) {
	s := newSession(t)
	s.stdin = numbered(100)
	s.ok("", "produce t")

	s.stdout = writerFunc(func([]byte) error { return syscall.ENOSPC })
	s.fails(cli.ExitFailure, "no space left on device", "consume t -g g")
	s.stdout = writerFunc(func([]byte) error { return syscall.ENOSPC })
	s.fails(cli.ExitFailure, "no space left on device", "consume t -g g -e")
	s.stdout = writerFunc(func([]byte) error { return syscall.EPIPE })
	s.fails(cli.ExitBrokenPipe, "", "consume t -g g")
	s.ok(`Empty, 0 members`, "group describe g")
	s.ok(`^1\n2\n$`, "consume t -g g -n 2")
	s.ok(`^3\n$`, "consume t -g g -n 1 -e")

	// A record that arrives during a drain is left for the next run.
	producer := s.client(kgo.DefaultProduceTopic("t"))
	var got strings.Builder
	s.stdout = writerFunc(func(p []byte) error {
		got.Write(p)
		return producer.ProduceSync(s.ctx, kgo.StringRecord("late")).FirstErr()
	})
	s.ok("", "consume t -g g -e")
	if want := strings.TrimPrefix(numbered(100), numbered(3)); got.String() != want {
		t.Errorf("got %q, want %q", &got, want)
	}
	s.ok(`^(late\n)+$`, "consume t -g g -e")
	s.ok(`^$`, "consume t -g g -e")

	beyond := kadm.Offsets{"t": {0: {Topic: "t", At: 5000, LeaderEpoch: -1}}}
	s.must(kadm.NewClient(producer).CommitAllOffsets(s.ctx, "beyond", beyond))
	s.ok(`^1\n`, "consume t -g beyond -e")
	s.ok(`^$`, "consume t -g beyond -e")

	s.ok(`^$`, "consume t -g new -e -o end")
	s.ok("", "produce t last")
	s.ok(`^last\n$`, "consume t -g new -e -o end")
}

func TestConsumeTransactions(t *testing.T) {
	s := newSession(t)
	s.ok("", "topic create t")
	s.transaction("a", "t", "1", "2")(kgo.TryCommit)
	s.await(`"end": 3`, "topic describe t -o json")
	s.ok(`^1\n2\n$`, "consume t -e")
	s.ok(`"records": 2,`, "bench consume t -o json")
	s.ok(`^1\n2\n$`, "consume t -e --isolation committed")

	s.transaction("a", "t", "aborted")(kgo.TryAbort)
	s.await(`"end": 5`, "topic describe t -o json")
	s.ok(`^1\n2\n$`, "consume t -e")
	if s.stderr != "" {
		t.Errorf("got %q without an open transaction", s.stderr)
	}
	s.ok(`^1\n2\naborted\n$`, "consume t -e --isolation read_uncommitted")
	s.ok(`^1\n2\n$`, "consume t -e --isolation READ_COMMITTED -g g")
	s.ok(`\nt 0 5 5 0\n`, "group describe g")

	// The last stable offset follows an aborted record, and precedes its marker.
	abort := s.transaction("a", "t", "doomed")
	commit := s.transaction("b", "t", "open")
	abort(kgo.TryAbort)
	s.await(`"end": 8`, "topic describe t -o json")
	s.ok(`^1\n2\n$`, "consume t -e")
	s.warned("such as t-0 at offset 6; --isolation uncommitted")
	s.ok(`^$`, "consume t -e -o end")
	s.ok(`^$`, "consume t -e -o 7")
	s.ok(`^$`, "consume t -e -g g")
	s.ok(`\nt 0 6 8 0\n`, "group describe g") // the rest is behind an open transaction
	s.ok(`doomed\nopen\n$`, "consume t -e --isolation uncommitted")

	commit(kgo.TryCommit)
	s.await(`"end": 9`, "topic describe t -o json")
	s.ok(`^open\n$`, "consume t -e --isolation committed -g g")
	s.ok(`^1\n2\nopen\n$`, "consume t -n 3 --isolation committed")
	s.fails(cli.ExitUsage, "not committed or uncommitted", "consume t --isolation serializable")
}

func TestConsumeDrainsBesideAnotherMember(t *testing.T) {
	s := newSession(t)
	s.ok("", "topic create t -p 2")
	s.stdin = numbered(200)
	s.ok("", "produce t")
	// The other member commits a partition only after the command has printed the other one.
	other := s.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(), kgo.HeartbeatInterval(100*time.Millisecond))
	var polled []*kgo.Record
	for len(polled) < 200 && s.ctx.Err() == nil {
		polled = append(polled, other.PollFetches(s.ctx).Records()...)
	}
	printed := map[string]int{}
	s.stdout = writerFunc(func(p []byte) error {
		for partition := range strings.FieldsSeq(string(p)) {
			printed[partition]++
		}
		return other.CommitRecords(s.ctx, slices.DeleteFunc(slices.Clone(polled), func(r *kgo.Record) bool { return printed[fmt.Sprint(r.Partition)] > 0 })...)
	})
	s.ok("", `consume t -g g -e -f %p\n`)
	if len(printed) != 1 || printed["0"]+printed["1"] != 100 {
		t.Errorf("printed %v records by partition, want 100 of one", printed)
	}
	s.ok(`\ng \w+ consumer 1 0\n`, "group list")
}
