package grayfailure

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// tenures records since when this broker has seen each broker up, and not sidelined. Every broker keeps them, so a new
// controller can judge at once.
type tenures map[int32]tenure

type tenure struct {
	epoch    int64
	up, calm time.Time
}

// members updates the tenures and returns the brokers that are up, by id and without reports.
func (ts *tenures) members(img *metadata.Image, now time.Time) (members []Member) {
	next := tenures{}
	for b := range img.Brokers() {
		t, known := (*ts)[b.ID]
		if !known || t.epoch != b.Epoch {
			t = tenure{b.Epoch, now, now}
		}
		if b.Sidelined != "" {
			t.calm = now
		}
		if b.Fenced || b.InControlledShutdown {
			t.up = now
		} else {
			members = append(members, Member{ID: b.ID, Sidelined: b.Sidelined != "", UpFor: now.Sub(t.up), CalmFor: now.Sub(t.calm)})
		}
		next[b.ID] = t
	}
	*ts = next
	slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return members
}

// out returns the brokers that are fenced or sidelined.
func out(img *metadata.Image) (ids []int32) {
	for b := range img.Brokers() {
		if b.Fenced || b.Sidelined != "" {
			ids = append(ids, b.ID)
		}
	}
	slices.Sort(ids)
	return ids
}
