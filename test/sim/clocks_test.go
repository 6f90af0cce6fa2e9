//go:build integration

package sim

// clockGuards keep one wrong clock from deleting anything. TestSeeds tests them.
var clockGuards = []compoundGuard{
	{"a minority cannot advance the time", "with a clock ahead", []string{
		"s.Earliest = current[len(current)-majority]", "$0; if OFF { s.Earliest = current[len(current)-1] }",
	}},
	{"a minority cannot date things earlier", "with a clock behind", []string{
		"s.Latest = remembered[min(majority, len(remembered))-1]", "$0; if OFF { s.Latest = remembered[0] }",
	}},
	{"records expire by the cluster's time", "with a clock ahead", []string{
		"log.WithClusterTime(pl.cfg.Clock)", "map[bool]log.Option{false: $0, true: log.WithClock(pl.cfg.Clock.Own)}[OFF]",
	}},
	{"offsets expire by the cluster's time", "with a clock ahead", []string{
		"owner, ok := m.groups.find(id).(offsetOwner)\n\treached := m.cfg.Shard.Clock.Reached()", "$0; if OFF { reached = m.cfg.Shard.Clock.Own() }",
	}},
	{"coordinators date by the cluster's time", "with a clock behind", []string{
		"Date: s.cfg.Clock.Now()", "Date: map[bool]time.Time{false: s.cfg.Clock.Now(), true: s.cfg.Clock.Own()}[OFF]",
	}},
}
