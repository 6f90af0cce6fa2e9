package health

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/core/adminclient/replication"
	"github.com/quorate/quorate/protocol/adminapi"
)

func TestEachStoppedLogIsNamedOnce(t *testing.T) {
	on := func(loglet uint64) replication.Topic {
		return replication.Topic{Shares: []replication.Share{{Loglet: loglet}}}
	}
	got := logsAgree(Facts{
		Replication: replication.Report{Topics: map[string]replication.Topic{"b": on(4), "a": on(4), "other": on(5)}},
		Storage: []adminapi.Report{
			{Stopped: []adminapi.StoppedLog{{Loglet: 4, Backend: "mine", Index: 9, Broker: 1, Reason: "later"}}},
			{},
			{Stopped: []adminapi.StoppedLog{{Loglet: 4, Backend: "mine", Index: 7, Broker: 3, Reason: "first"}, {Backend: "yours", Index: 8, Broker: 2, Reason: "why"}}},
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
