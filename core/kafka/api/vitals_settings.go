package api

import (
	"slices"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// disputes returns what keeps the cluster settings from following the config files.
func (b localBroker) disputes(img *metadata.Image) *diagnosis.Settings {
	view, config, agreed := &diagnosis.Settings{}, b.config(img), img.Agreed()
	if !agreed.Complete() {
		view.Unreported = img.Unreported(b.sizing(img).Members)
	}
	for _, s := range settings.ClusterSettings {
		d := diagnosis.Dispute{Setting: s.Name, InEffect: config.ClusterValue(s)}
		_, d.Agreed = agreed[s.Name]
		d.Parties = partiesOf(img.Proposals(s), d.InEffect)
		if !slices.ContainsFunc(d.Parties, func(p *diagnosis.Party) bool { return p.Value != d.Parties[0].Value }) {
			continue
		}
		if def, _ := settings.Broker(s.Name); s.Access && def.Type != settings.Boolean {
			d.Hidden, d.InEffect = true, ""
			for _, p := range d.Parties {
				p.Value = ""
			}
		}
		view.Disputes = append(view.Disputes, d)
	}
	return view
}

func partiesOf(proposals []metadata.Proposal, inEffect string) (parties []*diagnosis.Party) {
	for _, p := range proposals {
		own := p.Source == metadata.SourceBroker
		at := slices.IndexFunc(parties, func(party *diagnosis.Party) bool { return party.Value == p.Value && party.Own == own })
		if at < 0 {
			at = len(parties)
			parties = append(parties, &diagnosis.Party{Value: p.Value, Prevails: p.Value == inEffect, Own: own})
		}
		parties[at].Brokers = append(parties[at].Brokers, p.Broker)
	}
	return parties
}
