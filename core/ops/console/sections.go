package console

import (
	"github.com/quorate/quorate/core/adminclient/schemas"
	"github.com/quorate/quorate/core/ops/console/access"
	"github.com/quorate/quorate/core/ops/console/brokers"
	"github.com/quorate/quorate/core/ops/console/consensus"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/console/groups"
	"github.com/quorate/quorate/core/ops/console/mirroring"
	"github.com/quorate/quorate/core/ops/console/overview"
	"github.com/quorate/quorate/core/ops/console/records"
	"github.com/quorate/quorate/core/ops/console/topics"
	"github.com/quorate/quorate/core/ops/timeseries"
)

// Sources are what the sections read besides the person's Kafka client. No section may use them before a request.
type Sources struct {
	History   *timeseries.History
	Consensus consensus.Source
	Schemas   *schemas.Registry // may be nil
}

// sections lists the sections in the order of the navigation.
func sections(from Sources) []frame.Section {
	return []frame.Section{
		overview.Section(from.History),
		brokers.Section(),
		topics.Section(from.History),
		records.Section(from.Schemas),
		groups.Section(from.History),
		mirroring.Section(),
		consensus.Section(from.Consensus),
		access.Section(),
	}
}
