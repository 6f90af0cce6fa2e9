package health

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
)

func TestSettingsAgreed(t *testing.T) {
	parties := []*diagnosis.Party{{Brokers: []int32{1, 2}, Value: "-1", Prevails: true}, {Brokers: []int32{3}, Value: "5", Own: true}}
	dispute := func(d diagnosis.Dispute) *diagnosis.Settings {
		d.Setting, d.InEffect, d.Parties = "s", "-1", parties
		return &diagnosis.Settings{Disputes: []diagnosis.Dispute{d}}
	}
	for want, newest := range map[string]*diagnosis.Settings{
		"": {},
		"s stays -1 until all nodes agree: it is -1 on brokers 1,2, and 5 on broker 3 (set with --broker);": dispute(diagnosis.Dispute{Agreed: true}),
		"s has the safest value, -1, until": dispute(diagnosis.Dispute{}),
		"s keeps its value until all nodes agree: it is that value on brokers 1,2, and another on broker 3":   dispute(diagnosis.Dispute{Agreed: true, Hidden: true}),
		"the defaults for retention and compaction delete nothing until the config file of broker 3 is known": {Unreported: []int32{3}},
	} {
		stale := diagnosis.View{Index: 4, Settings: &diagnosis.Settings{Unreported: []int32{2}}}
		f := Facts{Evidence: diagnosis.Evidence{Views: map[int32]diagnosis.View{1: {Index: 5, Settings: newest}, 2: stale, 3: {Index: 6}}}}
		if got := strings.Join(settingsAgreed(f), "\n"); !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
