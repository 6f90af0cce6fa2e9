//go:build integration

package sim

import (
	"cmp"
	"testing"
)

// upgrades is the runs of TestUpgrades whose description contains a text.
func upgrades(text string) suite {
	return suite{"TestUpgrades", 50, []string{"-upgrades", "-only", text}}
}

// TestUpgrades starts clusters on the data of earlier releases, with crashes and power cuts before, in and after the migration.
//
//test:gate -every=5
//test:long
//test:stress -from=${SEED} -seeds=180
func TestUpgrades(t *testing.T) { upgrades(*only).run(t, *from, cmp.Or(*seeds, 90)) }

// upgradeGuards uphold the migration. The runs of TestUpgrades test them.
var upgradeGuards = []compoundGuard{
	{"nothing is decided before the migration", "", []string{"if needsMigration(img) {", "if needsMigration(img) && !OFF {"}},
	{"the migration does not wait for a node that stays away", "with a latecomer", []string{"case waited < patience:", "case waited < patience || OFF:"}},
}
