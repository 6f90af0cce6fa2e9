package broker

import (
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/storage/minfreespace"
)

// diskSpace implements grayfailure.Node.Space.
func (b *Broker) diskSpace() grayfailure.Space {
	switch r := b.replicas.Space(); {
	case r.Level >= minfreespace.Full:
		return grayfailure.SpaceFull
	case r.Level == minfreespace.Low && r.Free < r.Resume:
		return grayfailure.SpaceTight
	}
	return ""
}
