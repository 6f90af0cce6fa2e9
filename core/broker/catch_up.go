package broker

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// electionPatience is how long a rollout waits for a loglet that could elect a leader. One that takes longer is broken,
// and its repair may need the rollout.
const electionPatience = 30 * time.Second

// catchUp tells a rollout when this broker's partitions allow the next node to stop. Once a broker has been in sync it
// stays caught up, so that a load under which all followers lag does not take every node out of a load balancer.
type catchUp struct {
	mu    sync.Mutex
	began time.Time // of the first check that found the broker unfenced
	// postponed is nil until a check has passed. It then holds the partitions that have had no leader since, which are
	// the only ones that still count.
	postponed map[partitionKey]bool
}

type partitionKey struct {
	topic metadata.UUID
	index int
}

// check fails until the broker, in the registration with that epoch, has been in sync for all its partitions.
func (c *catchUp) check(img *metadata.Image, id int32, epoch int64, now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	passed := c.postponed != nil
	if passed && len(c.postponed) == 0 {
		return nil
	}
	b, ok := img.Broker(id)
	current := ok && b.Epoch == epoch && !b.Fenced // an older image has the ISRs from before the start
	if !passed && !current {
		return errors.New("this broker has not caught up with the metadata")
	}
	if c.began.IsZero() {
		c.began = now
	}
	patient := !passed && now.Sub(c.began) < electionPatience
	var copying, electing []string
	postponed := map[partitionKey]bool{}
	for topic := range img.Topics() {
		for n, p := range topic.Partitions {
			key := partitionKey{topic.ID, n}
			switch {
			case passed && !c.postponed[key], !reliesOn(p, id):
			case p.Leader == metadata.NoLeader && patient && canElect(img, p):
				electing = append(electing, fmt.Sprintf("%s-%d", topic.Name, n))
			case p.Leader == metadata.NoLeader: // there is no source to copy from
				postponed[key] = true
			case !slices.Contains(p.ISR, id):
				copying = append(copying, fmt.Sprintf("%s-%d", topic.Name, n))
			}
		}
	}
	if len(copying) > 0 {
		return fmt.Errorf("this broker is still copying %d of its partitions, such as %s", len(copying), copying[0])
	}
	if len(electing) > 0 {
		return fmt.Errorf("a backend is electing a leader for %d of this broker's partitions, such as %s", len(electing), electing[0])
	}
	c.postponed = postponed
	return nil
}

// reliesOn reports whether a partition needs a broker's replica. One that a reassignment adds is a copy beyond those.
func reliesOn(p *metadata.Partition, id int32) bool {
	return slices.Contains(p.Replicas, id) && !slices.Contains(p.Adding, id)
}

// canElect reports whether a partition is on a loglet that has a majority of running members. Such a partition has no
// leader for a moment whenever its leader changes.
func canElect(img *metadata.Image, p *metadata.Partition) bool {
	if !p.OnLoglet() {
		return false
	}
	l, _ := img.Loglet(p.Slot.Loglet)
	running := 0
	for _, id := range l.Brokers() {
		if b, ok := img.Broker(id); ok && !b.Fenced && img.HasDisk(l, id) {
			running++
		}
	}
	return running >= metadata.Majority(len(l.Members))
}
