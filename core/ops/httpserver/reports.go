package httpserver

import (
	"context"
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus"
)

// ReadConsensus returns the response to GET /consensus; see WithConsensus. ctx bounds the calls to the plugin.
func ReadConsensus(ctx context.Context, node int32, client consensus.Client, applied func() uint64, chain Chain) ConsensusStatus {
	return (&consensusAPI{node: node, client: client, applied: applied, chain: chain}).status(ctx)
}

// ReadReplication returns the response to GET /replication.
func ReadReplication(topics ConsensusTopics) ReplicationStatus {
	s, running := topics.Status(), topics.Backends()
	for _, name := range slices.Sorted(maps.Keys(running)) {
		d := running[name].Describe()
		s.Backends = append(s.Backends, TopicsBackend{Name: name, Version: d.Version, Plugin: pluginStatus(d, running[name].Health())})
	}
	return s
}
