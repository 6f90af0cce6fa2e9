package health

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/protocol/adminrpc"
)

func TestForgottenTransactions(t *testing.T) {
	at := time.Date(2027, 1, 3, 14, 48, 17, 0, time.UTC)
	named := adminrpc.ForgottenTransaction{Topic: "orders", Partition: 2, ProducerID: 7, FirstOffset: 1505, Aborted: at}
	got := forgottenTransactions(Facts{Storage: []adminrpc.Report{
		{Broker: 1, Forgotten: []adminrpc.ForgottenTransaction{named}},
		{Broker: 2},
		{Broker: 3, Forgotten: []adminrpc.ForgottenTransaction{named, named, {Aborted: at}}},
	}})
	const why, see = " at 2027-01-03T14:48:17Z, because its coordinator had forgotten it", "; see docs/operations/transactions.md"
	want := []string{
		"broker 1 aborted the transaction of producer 7 in orders-2 from offset 1505" + why + see,
		"broker 3 aborted a transaction in a topic that you may not describe" + why + " (its log names 2 earlier ones)" + see,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
