package metadata

import (
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
)

// The era of a copy lies at most eraStep above that of its original, and those of further copies within eraFamily.
const (
	eraStep   = 1 << 40
	eraFamily = 1 << 48
)

// NextTierEra draws the era that follows another, which is 0 in a new or restored cluster.
func NextTierEra(era int64) int64 {
	if era == 0 {
		return 1 + rand.Int64N(math.MaxInt64)
	}
	return max(1, (era+2+rand.Int64N(eraStep))&math.MaxInt64)
}

// GuestTierEra names the chunks that a cluster uploaded without owning its era, before tierOwnersLevel.
func GuestTierEra(era int64) int64 { return (era + 1) & math.MaxInt64 }

// TierEraDescends reports whether era belongs to a copy of the cluster that had the era from.
func TierEraDescends(era, from int64) bool {
	return era != from && (era-from)&math.MaxInt64 < eraFamily
}

// replayTierEra takes the current pointers into the new era. Unlike those of a restore, they match the logs.
func (d *Delta) replayTierEra(rec TierEraRecord) error {
	old := d.next.tiers
	if rec.Era <= 0 || old.era != 0 && d.FeatureLevel() < tierOwnersLevel {
		return fmt.Errorf("replay tier era: %d cannot follow %d", rec.Era, old.era)
	}
	for key, p := range trie.All(old.pointers) {
		if p.Era == old.era {
			next := *p
			next.Era = rec.Era
			d.next.tiers.pointers = trie.With(d.next.tiers.pointers, key, &next)
		}
	}
	d.next.tiers.era = rec.Era
	return nil
}
