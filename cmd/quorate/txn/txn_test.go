package txn

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/test/quoratetest"
)

// An operator ends transactions that hold up consumers: one whose producer is gone, and one that no
// coordinator knows since __transaction_state was deleted.
func TestTxnCommands(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	leftToOperator := map[string]string{"transaction.forgotten.check.interval.ms": "3600000"}
	server := quoratetest.Start(t, quoratetest.Config{Settings: leftToOperator}).Addrs()[0]
	client, err := kgo.NewClient(kgo.SeedBrokers(server))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(ctx, 1, 1, nil, "paid"); err != nil {
		t.Fatal(err)
	}
	open := func() {
		t.Helper()
		producer, err := kgo.NewClient(kgo.SeedBrokers(server), kgo.TransactionalID("till"), kgo.DefaultProduceTopic("paid"))
		if err != nil {
			t.Fatal(err)
		}
		defer producer.Close()
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := producer.ProduceSync(ctx, kgo.StringRecord("1")).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	quorate := func(want string, args ...string) {
		t.Helper()
		var out bytes.Buffer
		cmd := NewCommand()
		cmd.SetArgs(append(args, "--bootstrap", server))
		cmd.SetOut(&out)
		cmd.SetErr(&out)
		if err := cmd.ExecuteContext(ctx); err != nil {
			out.WriteString(err.Error())
		}
		if !strings.Contains(out.String(), want) {
			t.Errorf("quorate txn %s, want %q:\n%s", strings.Join(args, " "), want, &out)
		}
	}
	// wantEnd expects read_committed to reach the end: records and markers.
	wantEnd := func(want int64) {
		t.Helper()
		ends, err := admin.ListCommittedOffsets(ctx, "paid")
		if end, _ := ends.Lookup("paid", 0); err != nil || end.Offset != want {
			t.Errorf("committed records end at %d, %v, want %d", end.Offset, err, want)
		}
	}

	quorate(`there is no transactional id "till"`, "describe", "till")
	open()
	quorate("till", "list", "--state", "Ongoing")
	quorate("till", "list", "--state", "ONGOING,complete-abort")
	quorate(`--state is "open", which is not Empty`, "list", "--state", "open")
	quorate("paid-0", "describe", "till")
	quorate(`"paid-0"`, "describe", "till", "-o", "json")
	quorate("aborted the transaction of till", "abort", "till")
	quorate("has no open transaction", "abort", "till")
	wantEnd(2)

	open()
	deletion := &kmsg.DeleteTopicsRequest{TimeoutMillis: 15_000, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("__transaction_state")}}}
	controller.AcceptLoss(deletion)
	if resp, err := deletion.RequestWith(ctx, client); err != nil || resp.Topics[0].ErrorCode != 0 {
		t.Fatal(resp, err)
	}
	quorate("paid", "list", "--hanging", "--older-than", "0s")
	quorate("aborted the transaction of producer", "abort", "--hanging", "--older-than", "0s")
	wantEnd(4)
	quorate("name transactional ids", "abort")
}
