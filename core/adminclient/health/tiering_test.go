package health

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/protocol/adminapi"
)

func TestTieringRules(t *testing.T) {
	marked := func(marks ...string) adminapi.Tiering {
		return adminapi.Tiering{Store: &adminapi.ObjectStore{Marks: marks}}
	}
	leading := func(p adminapi.TieredPartition) adminapi.Tiering {
		p.Topic = "orders"
		sum := adminapi.SumTiered([]adminapi.TieredPartition{p})
		sum.Store = &adminapi.ObjectStore{}
		return sum
	}
	for name, tt := range map[string]struct {
		one, two adminapi.Tiering
		want     string
	}{
		"no store":         {},
		"started together": {marked("a"), marked("b", "a"), ""},
		"not checked yet":  {marked(), marked("a"), ""},
		"two stores":       {marked("a"), marked("b"), "brokers 1 and 2 do not see the same objects"},
		"one has none":     {adminapi.Tiering{}, marked("a"), "broker 1 has no object store"},
		"failing":          {marked("a"), adminapi.Tiering{Store: &adminapi.ObjectStore{Error: "denied"}}, "broker 2 cannot use the object store: denied"},
		"lifecycle rule":   {marked("a"), adminapi.Tiering{Store: &adminapi.ObjectStore{Hazard: "rule 1"}}, "rule 1; until then"},
		"restored":         {adminapi.Tiering{Withheld: "0a"}, adminapi.Tiering{Withheld: "0a"}, "inherited=0a"},
		"slightly late":    {marked(), leading(adminapi.TieredPartition{LagMillis: 60_000}), ""},
		"late":             {marked(), leading(adminapi.TieredPartition{LagMillis: 3_600_000}), "is 1h0m0s late"},
		"upload fails":     {marked(), leading(adminapi.TieredPartition{Error: "refused"}), "in the store: refused"},
	} {
		f := Facts{Storage: []adminapi.Report{{Broker: 1, Tiering: tt.one}, {Broker: 2, Tiering: tt.two}, {Broker: 3, Error: "timeout"}}}
		got := append(objectStore(f), tieredUploads(f)...)
		if len(got) != min(1, len(tt.want)) || !strings.Contains(strings.Join(got, ""), tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
