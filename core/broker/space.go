package broker

import (
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/storage/diskquota"
)

// diskSpace implements grayfailure.Node.Space.
func (b *Broker) diskSpace() grayfailure.Space {
	switch r := b.replicas.Space(); {
	case r.Level >= diskquota.Full:
		return grayfailure.SpaceFull
	case r.Level == diskquota.Low && r.Free < r.Resume:
		return grayfailure.SpaceTight
	}
	return ""
}
