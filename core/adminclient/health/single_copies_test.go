package health

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

func TestSingleCopies(t *testing.T) {
	type ids = []int32
	for name, tt := range map[string]struct {
		replicas, cordoned ids
		backend            string
		want               []string
	}{
		"room for three":           {ids{1}, nil, "", []string{"orders: the records of 1 partition are on one broker only; run quorate topic alter orders --replicas 3"}},
		"room for two":             {ids{1}, ids{3}, "", []string{"--replicas 2"}},
		"no room":                  {ids{1}, ids{2, 3}, "", nil},
		"two copies":               {ids{1, 2}, nil, "", nil},
		"a backend, room for two":  {ids{1}, ids{3}, "raft", nil},
		"a backend, room for more": {ids{1}, nil, "raft", []string{"--replicas 3"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthy()
			f.Topics["orders"].Partitions[0] = kadm.PartitionDetail{Topic: "orders", Leader: 1, Replicas: tt.replicas, ISR: tt.replicas}
			f.Replication.Topics = map[string]logletstatus.Topic{"orders": {Wanted: tt.backend}}
			f.Evidence.Views = map[int32]diagnosis.View{1: {Broker: 1, Placement: diagnosis.Placement{Cordoned: tt.cordoned}}}
			state := OK
			if tt.want != nil {
				state = Warning
			}
			wantFinding(t, f, copiesRule, state, tt.want...)
		})
	}
	f := healthy()
	f.Replication.Hidden = &logletstatus.Hidden{Partitions: 3, Single: 2}
	wantFinding(t, f, copiesRule, Warning, "2 partitions of topics that you may not describe")
}
