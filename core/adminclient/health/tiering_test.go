package health

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/protocol/adminrpc"
)

func TestTieringRules(t *testing.T) {
	marked := func(marks ...string) adminrpc.Tiering {
		return adminrpc.Tiering{Store: &adminrpc.ObjectStore{Marks: marks}}
	}
	leading := func(p adminrpc.TieredPartition) adminrpc.Tiering {
		p.Topic = "orders"
		sum := adminrpc.SumTiered([]adminrpc.TieredPartition{p})
		sum.Store = &adminrpc.ObjectStore{}
		return sum
	}
	for name, tt := range map[string]struct {
		one, two adminrpc.Tiering
		want     string
	}{
		"no store":         {},
		"started together": {marked("a"), marked("b", "a"), ""},
		"not checked yet":  {marked(), marked("a"), ""},
		"two stores":       {marked("a"), marked("b"), "brokers 1 and 2 do not see the same objects"},
		"one has none":     {adminrpc.Tiering{}, marked("a"), "broker 1 has no object store"},
		"failing":          {marked("a"), adminrpc.Tiering{Store: &adminrpc.ObjectStore{Error: "denied"}}, "broker 2 cannot use the object store: denied"},
		"lifecycle rule":   {marked("a"), adminrpc.Tiering{Store: &adminrpc.ObjectStore{Hazard: "rule 1"}}, "rule 1; until then"},
		"restored":         {adminrpc.Tiering{Withheld: "0a"}, adminrpc.Tiering{Withheld: "0a"}, "inherited=0a"},
		"slightly late":    {marked(), leading(adminrpc.TieredPartition{LagMillis: 60_000}), ""},
		"late":             {marked(), leading(adminrpc.TieredPartition{LagMillis: 3_600_000}), "is 1h0m0s late"},
		"upload fails":     {marked(), leading(adminrpc.TieredPartition{Error: "refused"}), "in the store: refused"},
	} {
		f := Facts{Storage: []adminrpc.Report{{Broker: 1, Tiering: tt.one}, {Broker: 2, Tiering: tt.two}, {Broker: 3, Error: "timeout"}}}
		got := append(objectStore(f), tieredUploads(f)...)
		if len(got) != min(1, len(tt.want)) || !strings.Contains(strings.Join(got, ""), tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
