package topic

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestReassignKeepsTheNumberOfReplicas(t *testing.T) {
	type ids = []int32
	const refusal = "t-0 would lose a replica"
	for name, tt := range map[string]struct {
		replicas, removing ids
		flags              reassignCommand
		want               string
	}{
		"a move":                    {ids{1, 2, 3}, nil, reassignCommand{from: 2, to: 4}, "[1 4 3]"},
		"both have a replica":       {ids{1, 2, 3}, nil, reassignCommand{from: 2, to: 3}, refusal},
		"the operator means it":     {ids{1, 2, 3}, nil, reassignCommand{from: 2, to: 3, acceptFewer: true}, "[1 3]"},
		"the command is repeated":   {ids{1, 4, 3, 2}, ids{2}, reassignCommand{from: 2, to: 4}, "[1 4 3]"},
		"a move is turned back":     {ids{1, 4, 3, 2}, ids{2}, reassignCommand{from: 4, to: 2}, "[1 2 3]"},
		"a second move":             {ids{1, 4, 3, 2}, ids{2}, reassignCommand{from: 3, to: 5}, "[1 4 5]"},
		"a second move to the same": {ids{1, 4, 3, 2}, ids{2}, reassignCommand{from: 3, to: 4}, refusal},
	} {
		topics := kadm.TopicDetails{"t": {Topic: "t", Partitions: kadm.PartitionDetails{0: {Topic: "t", Replicas: tt.replicas}}}}
		req, err := tt.flags.assign(topics, []reassignRow{{Topic: "t", Removing: tt.removing}})
		if got := fmt.Sprint(req["t"][0], err); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
