package broker

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// catchUp tells a rollout when the next node may stop. Once a broker has been in sync it stays caught up, so that
// a load under which all followers lag does not take every node out of a load balancer.
type catchUp struct{ done atomic.Bool }

// check fails until the broker, in the registration with that epoch, has been in sync for all its partitions.
func (c *catchUp) check(img *metadata.Image, id int32, epoch int64) error {
	if c.done.Load() {
		return nil
	}
	if b, ok := img.Broker(id); !ok || b.Epoch != epoch || b.Fenced { // an older image has the ISRs from before the start
		return errors.New("this broker has not caught up with the metadata")
	}
	behind, example := 0, ""
	for topic := range img.Topics() {
		for n, p := range topic.Partitions {
			if !isCatchingUp(p, id) {
				continue
			}
			behind++
			if behind == 1 {
				example = fmt.Sprintf("%s-%d", topic.Name, n)
			}
		}
	}
	if behind > 0 {
		return fmt.Errorf("this broker is still copying %d of its partitions, such as %s", behind, example)
	}
	c.done.Store(true)
	return nil
}

// isCatchingUp reports whether a partition waits for a broker to return to its ISR. One without a leader has no source
// to copy from, and a replica that a reassignment adds is a copy beyond those that the partition relies on.
func isCatchingUp(p *metadata.Partition, id int32) bool {
	return p.Leader != metadata.NoLeader && slices.Contains(p.Replicas, id) && !slices.Contains(p.ISR, id) && !slices.Contains(p.Adding, id)
}
