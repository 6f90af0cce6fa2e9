package health

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/protocol/adminrpc"
)

func TestEachStoppedLogIsNamedOnce(t *testing.T) {
	on := func(loglet uint64) logletstatus.Topic {
		return logletstatus.Topic{Shares: []logletstatus.Share{{Loglet: loglet}}}
	}
	got := logsAgree(Facts{
		Replication: logletstatus.Report{Topics: map[string]logletstatus.Topic{"b": on(4), "a": on(4), "other": on(5)}},
		Storage: []adminrpc.Report{
			{Stopped: []adminrpc.StoppedLog{{Loglet: 4, Backend: "mine", Index: 9, Broker: 1, Reason: "later"}}},
			{},
			{Stopped: []adminrpc.StoppedLog{{Loglet: 4, Backend: "mine", Index: 7, Broker: 3, Reason: "first"}, {Backend: "yours", Index: 8, Broker: 2, Reason: "why"}}},
		},
	})
	want := []string{
		"the metadata log is stopped: the replicas of backend yours differ at index 8. Broker 2 reports: why. See docs/operations/repair.md",
		"loglet 4 (a, b) is stopped: the replicas of backend mine differ at index 7. Broker 3 reports: first. See docs/operations/repair.md",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
