package health

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

func TestUnseenIsNotCalledWell(t *testing.T) {
	hide := func(h logletstatus.Hidden) func(*Facts) { return func(f *Facts) { f.Replication.Hidden = &h } }
	for name, c := range map[string]struct {
		change  func(*Facts)
		healthy bool
		verdict string
		notOK   string // some of the rules
	}{
		"all is seen":             {func(*Facts) {}, true, "The cluster is healthy.", ""},
		"hidden and well":         {hide(logletstatus.Hidden{Partitions: 3}), true, "The cluster is healthy.", ""},
		"hidden, another leader":  {hide(logletstatus.Hidden{NotPreferred: 1}), true, "healthy, with 1 warning.", "preferred-leaders"},
		"hidden and offline":      {hide(logletstatus.Hidden{Offline: 1, OutOfSync: 1}), false, "some partitions are unavailable", "no-offline-partitions min-isr full-isr"},
		"hidden consensus topics": {hide(logletstatus.Hidden{Consensus: 1}), true, "3 rules could not be checked", "loglet-leaders"},
		"uncounted topics":        {func(f *Facts) { f.Unseen.Topics = true }, true, "could not be checked", "no-offline-partitions full-isr"},
		"no reports":              {func(f *Facts) { f.Unseen.addBrokers(*f) }, true, "could not be checked", "logs-agree no-damage nodes-working object-store same-authorization settings-agreed topics-creatable"},
		"a silent broker":         {func(f *Facts) { f.Unseen.Silent = []int32{3} }, true, "could not be checked", "brokers-unfenced no-offline-partitions same-version"},
		"no leader":               {func(f *Facts) { f.Quorum, f.QuorumError = nil, errors.New("timeout") }, false, "no known leader", "brokers-unfenced no-offline-partitions"},
		"no permission":           {func(f *Facts) { f.Quorum, f.QuorumError = nil, kerr.ClusterAuthorizationFailed }, false, "health is not known", "no-damage no-offline-partitions"},
		"hidden settings": {func(f *Facts) {
			f.MinISR = nil
			partition(f, kadm.PartitionDetail{Leader: 1, ISR: []int32{1}})
		}, false, "out of sync", "min-isr"},
	} {
		f := healthy()
		c.change(&f)
		r := Judge(f)
		if r.Healthy != c.healthy || !strings.Contains(r.Verdict(), c.verdict) || len(r.Causes) > 0 {
			t.Errorf("%s: got %t, %q and %v", name, r.Healthy, r.Verdict(), r.Causes)
		}
		for _, found := range r.Findings {
			if found.State == OK && slices.Contains(strings.Fields(c.notOK), found.Rule) {
				t.Errorf("%s: %s is ok", name, found.Rule)
			}
		}
	}
}
