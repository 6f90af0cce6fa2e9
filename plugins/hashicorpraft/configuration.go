package hashicorpraft

import (
	"slices"

	"github.com/hashicorp/raft"
)

// configuration is a set of members and the index of its log entry.
type configuration struct {
	raft.Configuration
	index uint64
}

// configurations lists the configurations in the newest snapshot and the log, in ascending
// order. A snapshot needs the one in force at its index, but the library exposes only the
// latest, without its index.
//
// Guarded by store.mu.
type configurations []configuration

// append adds the configuration entries in logs.
func (c *configurations) append(logs []*raft.Log) {
	for _, l := range logs {
		if l.Type == raft.LogConfiguration {
			*c = append(*c, configuration{raft.DecodeConfiguration(l.Data), l.Index})
		}
	}
}

// cut drops the configurations at or after index.
func (c *configurations) cut(index uint64) {
	*c = slices.DeleteFunc(*c, func(one configuration) bool { return one.index >= index })
}

// start replaces the configurations up to index with the snapshot's.
func (c *configurations) start(first configuration, index uint64) {
	later := slices.DeleteFunc(slices.Clone(*c), func(one configuration) bool { return one.index <= index })
	*c = append(configurations{first}, later...)
}

// at returns the configuration in force at index.
func (c configurations) at(index uint64) configuration {
	for _, one := range slices.Backward(c) {
		if one.index <= index {
			return one
		}
	}
	return configuration{}
}

func (c configuration) voters() []uint64 {
	var ids []uint64
	for _, s := range c.Servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, replicaID(s.ID))
		}
	}
	return slices.Clip(ids)
}
