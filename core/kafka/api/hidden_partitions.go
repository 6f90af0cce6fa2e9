package api

import (
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// countHidden lets a client that may describe the cluster see an outage of topics whose names it may not see.
func (a *metadataAPI) countHidden(c access, listener string) *logletstatus.Hidden {
	var hidden logletstatus.Hidden
	var topics []*metadata.Topic
	for t := range c.img.Topics() {
		if !c.hides(t.Name) {
			continue
		}
		topics = append(topics, t)
		for _, p := range a.describeTopic(c.img, t, listener, 0).Partitions {
			hidden.Partitions++
			if p.Leader == metadata.NoLeader {
				hidden.Offline++
			} else if p.Leader != p.Replicas[0] {
				hidden.NotPreferred++
			}
			if len(p.ISR) < len(p.Replicas) {
				hidden.OutOfSync++
			}
			if len(p.Replicas) == 1 {
				hidden.Single++
			}
		}
	}
	if len(topics) == 0 {
		return &hidden
	}
	for _, t := range a.topics.Report(c.img, topics).Topics {
		if t.Mirror != "" {
			hidden.Mirrored++
		} else {
			hidden.Consensus++
		}
	}
	return &hidden
}
