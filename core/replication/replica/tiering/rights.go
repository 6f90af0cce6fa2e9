package tiering

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// rights says what a broker may delete.
type rights struct {
	era       int64 // of its own objects; 0 if it may delete nothing
	inherited bool  // an operator allows deleting objects that copies of the cluster may need, and no copy is running
	neighbours
}

func (s *shared) rightsIn(img *metadata.Image) rights {
	c := s.ownership.claimTo(img.TierEra())
	if !c.settled {
		return rights{}
	}
	r := rights{era: c.era, neighbours: c.neighbours}
	r.inherited = permissionIn(img) == r.permission() && !c.kin
	return r
}

// permission returns the value that settings.DeleteInherited needs. It changes with each copy of the cluster, so neither
// the copy nor the original is covered by an earlier decision.
func (r rights) permission() string { return fmt.Sprintf("%016x", r.era^r.sharedUntil) }

func permissionIn(img *metadata.Image) string {
	return img.Config(metadata.ConfigResource{Type: metadata.BrokerResource})[settings.DeleteInherited]
}

// inUse reports whether a chunk belongs to another running cluster. That cluster may read any inherited chunk in the same
// folder.
func (r rights) inUse(c listed) bool { return slices.Contains(r.others, c.Era) }

// isShared reports whether a copy may have inherited a chunk. After a move, that copy is production.
func (r rights) isShared(c listed) bool {
	return !r.inherited && r.sharedUntil != 0 && c.object.Modified.UnixNano() <= r.sharedUntil //nolint:forbidigo // an object's date
}

// warnOfShared logs that objects are kept for a copy of the cluster. While the copy runs, it does not suggest
// settings.DeleteInherited, which would have no effect.
func (s *shared) warnOfShared(may rights, folder string) {
	if !may.kin {
		s.warnOfInherited(may, folder)
	} else if s.leftovers.allow() {
		s.Log.Warn("keeping unused objects that a running cluster with the same id may have inherited", "folder", folder)
	}
}

func (s *shared) warnOfInherited(may rights, folder string) {
	needed := may.permission()
	earlier := s.lacks.Swap(&needed)
	if earlier == nil || *earlier != needed {
		s.Log.Warn("keeping unused objects from before a restore, a move or a copy; this setting deletes them, even for other copies of the cluster",
			"folder", folder, "setting", settings.DeleteInherited+"="+needed)
	}
}

// Withheld returns the value of settings.DeleteInherited that releases the unused objects which this broker keeps for copies
// of its cluster. It returns "" if there are none.
func (s *Service) Withheld() string {
	img, needed := s.shared.Images.Current(), s.shared.lacks.Load()
	if needed == nil || *needed != s.shared.rightsIn(img).permission() || *needed == permissionIn(img) {
		return ""
	}
	return *needed
}
