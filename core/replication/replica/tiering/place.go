package tiering

import (
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// Place is what an ownership mark says about a broker. With it, backups tell a cluster from its copies by the same rule.
type Place struct {
	Broker    int32
	Addresses uint64
	Directory uint64 // see Directory.ID; 0 if it is unknown
	Epoch     int64
	Process   uint64
}

// PlaceOf returns the place of a broker whose data directory has that id.
func PlaceOf(b *metadata.Broker, directory uint64) Place {
	return Place{Broker: b.ID, Addresses: addressesOf(b), Directory: directory, Epoch: b.Epoch, Process: hashOf([16]byte(b.Incarnation))}
}

func (p Place) mark() ownershipMark {
	return ownershipMark{role: owner, broker: p.Broker, epoch: p.Epoch, process: p.Process, place: hashOf(p.Addresses, p.Directory)}
}

// IsOriginal reports whether the brokers that run now continue the cluster that had the earlier places. One broker that
// has kept its place vouches for the others, unless a later process has run in the place of any.
func IsOriginal(now, earlier []Place) bool {
	var roles []role
	for _, self := range now {
		for _, before := range earlier {
			is := self
			if is.Directory == 0 || before.Directory == 0 {
				is.Directory, before.Directory = 0, 0
			}
			roles = append(roles, roleOf(is.mark(), []listedMark{{ownershipMark: before.mark()}}, false))
		}
	}
	return slices.Contains(roles, owner) && !slices.Contains(roles, contested)
}
