package tiering

import (
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// The deleted topic has two chunks of this cluster.
func TestPurgeOfADeletedTopic(t *testing.T) {
	delay, stagger := DefaultConfig().DeleteDelay(), 10*DefaultConfig().Interval
	for name, tt := range map[string]struct {
		after                             time.Duration
		lowerBroker, inherited, permitted bool
		left                              int
	}{
		"before the delay":              {after: delay - 1, left: 2},
		"after the delay":               {after: delay},
		"during another broker's turn":  {after: delay + stagger - 1, lowerBroker: true, left: 2},
		"after another broker's turn":   {after: delay + stagger, lowerBroker: true},
		"an inherited chunk":            {after: delay, inherited: true, left: 1},
		"the same, with the permission": {after: delay, inherited: true, permitted: true},
	} {
		run(t, name, func(r *rig) {
			r.upload("....")
			if tt.lowerBroker {
				r.commit(metadata.RegisterBrokerRecord{ID: 0, Epoch: 2, Incarnation: metadata.UUID{2}})
			}
			if tt.inherited {
				r.plant(remotelog.Name{End: 1, Version: 1, Era: 7, Random: 1})
			}
			if tt.permitted {
				r.permit(r.service.shared.rightsIn(r.Current()).permission())
			}
			r.commit(metadata.RemoveTopicRecord{ID: testKey.Topic})
			p := &purger{shared: r.service.shared}
			p.step(r.t.Context())
			time.Sleep(tt.after)
			for range 3 { // its own chunks, the inherited ones, and the record
				p.step(r.t.Context())
			}
			if left, pending := len(r.objects()), len(r.Current().TierPurges()) > 0; left != tt.left || pending != (tt.left > 0) {
				r.t.Errorf("%d objects are left, want %d; the purge is pending: %t", left, tt.left, pending)
			}
		})
	}
}
