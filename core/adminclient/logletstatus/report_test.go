package logletstatus

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTopic(t *testing.T) {
	const down = "broker 3 is down"
	topic := Topic{Wanted: "raft", Shares: []Share{
		{State{Now: "raft", Loglet: 2}, []int32{0, 3}},
		{State{Now: "isr", Why: down}, []int32{2, 4}},
		{State{Now: "isr", Why: down, Loglet: 3}, []int32{1}},
	}}
	if got := topic.Of(3); got != (State{Now: "raft", Loglet: 2}) {
		t.Errorf("partition 3: got %+v", got)
	}
	if diff := cmp.Diff([]Reason{{"isr", down, []int32{1, 2, 4}}}, topic.Reasons()); diff != "" {
		t.Error(diff)
	}
	if topic.Settled("raft") || topic.Settled("isr") {
		t.Error("a topic that has partly fallen back is settled")
	}
	if topic.Shares = topic.Shares[:1]; !topic.Settled("raft") {
		t.Error("a topic whose partitions are all carried is not settled")
	}
	if plain := (Topic{}); !plain.Settled("isr") || plain.Settled("raft") || plain.Of(7).Now != "isr" {
		t.Error("a topic that the report leaves out is not on in-sync replicas")
	}
}

func TestReasonString(t *testing.T) {
	for want, partitions := range map[string][]int32{
		"partition 4 is on isr: why":                               {4},
		"partitions 0-2,5,7-8 are on isr: why":                     {0, 1, 2, 5, 7, 8},
		"partitions 0,2,4,6,8,10,12,14 and 3 more are on isr: why": {0, 2, 4, 6, 8, 10, 12, 14, 16, 17, 19},
	} {
		if got := (Reason{"isr", "why", partitions}).String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Kafka ignores the tag, and has only in-sync replicas.
func TestReadWithoutReport(t *testing.T) {
	resp := kmsg.NewPtrMetadataResponse()
	if r, err := Read(resp); err != nil || !r.Topics["orders"].Settled(InSyncReplicas) {
		t.Errorf("got %+v, %v", r, err)
	}
	resp.UnknownTags.Set(reportTag, []byte("{"))
	if _, err := Read(resp); err == nil {
		t.Error("a damaged report was accepted")
	}
}

func TestCondition(t *testing.T) {
	for want, tt := range map[string]struct {
		loglet Loglet
		member Member
	}{
		"starting":          {Loglet{Leader: -1, Starting: true}, Member{Broker: 1}},
		"broken: disk full": {Loglet{Leader: -1, Starting: true}, Member{Broker: 1, Broken: "disk full"}},
		"no leader":         {Loglet{Leader: -1}, Member{Broker: 1}},
	} {
		if got := tt.loglet.Condition(tt.member); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
