package balance

import (
	"fmt"
	"strings"
	"testing"
)

func TestResize(t *testing.T) {
	type ids = []int32
	same := func(n int, p Partition) (all []Partition) {
		for range n {
			all = append(all, p)
		}
		return all
	}
	for name, tt := range map[string]struct {
		racks      string // a letter for each broker; a dash for one that accepts nothing
		partitions []Partition
		factor     int
		want       string
	}{
		"up, evenly":              {"aaaaa", same(2, Partition{Replicas: ids{1}}), 3, "[1 2 3] [1 4 5]"},
		"up, into other racks":    {"aabc", same(1, Partition{Replicas: ids{1}}), 3, "[1 3 4]"},
		"up, on one set":          {"aaaaa", same(2, Partition{Replicas: ids{1}, Grouped: true}), 3, "[1 2 3] [1 2 3]"},
		"too few brokers":         {"a-a", same(1, Partition{Topic: "t", Replicas: ids{1}}), 3, "only 2 of the brokers could hold t-0"},
		"pinned":                  {"aaa", same(1, Partition{Replicas: ids{1}, Pinned: true}), 3, ""},
		"nothing to do":           {"aaa", same(1, Partition{Replicas: ids{1, 2}}), 2, ""},
		"down, evenly":            {"aaa", same(2, Partition{Replicas: ids{1, 2, 3}}), 2, "[1 3] [1 2]"},
		"down, keeping the racks": {"aba", same(1, Partition{Replicas: ids{1, 2, 3}}), 2, "[1 2]"},
		"down, off a drained one": {"-aa", same(1, Partition{Replicas: ids{1, 2, 3}}), 2, "[2 3]"},
		"down, to the complete":   {"aa-", same(1, Partition{Replicas: ids{1, 2, 3}, Lagging: ids{1, 2}}), 1, "[3]"},
	} {
		var brokers []Broker
		for n, rack := range tt.racks {
			brokers = append(brokers, Broker{ID: int32(n + 1), Rack: string(rack), Accepts: rack != '-'})
		}
		moves, err := Resize(brokers, tt.partitions, func(Partition) int { return tt.factor })
		var got []string
		for _, m := range moves {
			got = append(got, fmt.Sprint(m.To))
		}
		if err != nil {
			got = append(got, err.Error())
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %v, want %s", name, got, tt.want)
		}
	}
}
