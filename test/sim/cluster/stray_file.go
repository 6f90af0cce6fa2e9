package cluster

import (
	"maps"

	"github.com/quorate/quorate/core/node/configs"
)

// A strayFile is one node's config file that would delete everything at once. The zero value means that there is none.
type strayFile struct {
	host int
	// founds is set if the node has it from its first start, so that no value is ever agreed. Otherwise it restarts with it.
	founds bool
}

var strayLines = map[string]string{
	"log.retention.ms":               "1",
	"log.retention.bytes":            "1",
	"offsets.retention.minutes":      "1",
	"producer.id.expiration.ms":      "1",
	"unclean.leader.election.enable": "true",
	"wal.sync":                       "os",
}

// addStrayFile gives a fifth of the plans a node with another file. The first fault restarts that node.
func (p *plan) addStrayFile(s seed) {
	r := s.stream("stray file")
	if r.IntN(5) != 0 {
		return
	}
	p.stray = strayFile{host: 1 + r.IntN(p.founders), founds: r.IntN(4) == 0}
	p.faults[0].faultKind, p.faults[0].machine = killBroker, p.stray.host-1
	p.inviteEarlyDeletions()
}

// configFile returns the configuration with which the machine's next process starts.
func (m *machine) configFile() configs.Config {
	cfg, stray := m.cfg, m.c.plan.stray
	faultsHaveBegun := m.c.began.Load() != nil
	if m.host == stray.host && (stray.founds || faultsHaveBegun) {
		m.c.trace.add(m.String(), anyPartition, "has another config file")
		cfg.Kafka = maps.Clone(cfg.Kafka)
		maps.Copy(cfg.Kafka, strayLines)
	}
	return cfg
}
