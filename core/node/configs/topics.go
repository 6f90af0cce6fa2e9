package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// pluginTopicsOffsets are shared out among the plugins that may replicate topics. They run side by side.
var pluginTopicsOffsets = []int{700, 800, 900}

// TopicsKey returns the key of the listener with which a backend replicates topics.
func TopicsKey(name string) string { return SectionKey(name) + "/topics" }

// TopicsPortOffset returns the default distance for one backend, or 0 if there is none. taken are the offsets
// of other plugins.
func TopicsPortOffset(name string, taken []int) int {
	if b, ok := findBuiltIn(name); ok {
		return b.topicsOffset
	}
	for _, offset := range pluginTopicsOffsets {
		if !slices.Contains(taken, offset) {
			return offset
		}
	}
	return 0
}

// TopicBackends returns the backends that the configuration defines, by their names in quorate.replication. That
// setting ignores case, so of two sections with the same name only one is included.
func (c *Config) TopicBackends() map[string]string {
	sections := map[string]string{}
	for _, section := range c.backendNames() {
		name := strings.ToLower(section)
		if _, defined := c.Definition(section); defined && name != metadata.InSyncReplicas && sections[name] == "" {
			sections[name] = section
		}
	}
	return sections
}

// TopicsPeerOf returns the listener of a backend's process for topics. own has the addresses of the section's
// topics and the certificates of its peer. offset comes from TopicsPortOffset.
func (c *Config) TopicsPeerOf(name string, own BackendPeer, offset int) (Peer, error) {
	key, explicit := TopicsKey(name), own.Listen != "" || own.Advertise != ""
	switch {
	case name == Solo, !explicit && !c.Joinable(): // no other node will connect
		own.Listen, own.Advertise = anyPort, anyPort
		return c.peerAt(name, key, own, pluginPortOffset)
	case explicit:
		offset = pluginPortOffset // any but 0, which selects consensus/peer
	case offset == 0:
		return Peer{}, fmt.Errorf("only %d plugins have a default port for topics: set %s/listen", len(pluginTopicsOffsets), key)
	}
	p, err := c.peerAt(name, key, own, offset)
	if err != nil {
		return p, err
	}
	if c.Joinable() && (anyPortOf(p.Listen) || anyPortOf(p.Advertise)) {
		return p, fmt.Errorf("%s has no port that other nodes can connect to: set %s/listen", p.Listen, key)
	}
	for _, s := range c.sockets() {
		if s.key != key+"/listen" && Overlap(s.bind, p.Listen) {
			return p, fmt.Errorf("%s is also used by %s: set %s/listen to another port", p.Listen, s.key, key)
		}
	}
	return p, nil
}

func (l *loader) checkTopics(c *Config) {
	if t := c.Consensus.Topics; t.MaxLagBytes/2 < t.CheckpointBytes {
		key := "consensus/topics/max_lag_bytes"
		if _, set := l.origins[key]; !set {
			key = "consensus/topics/checkpoint_bytes"
		}
		l.wrong(key, "max_lag_bytes, %d, must be at least twice checkpoint_bytes, %d", t.MaxLagBytes, t.CheckpointBytes)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Consensus.Backends)) {
		b := c.Consensus.Backends[name]
		l.checkListen(c, name, TopicsKey(name), BackendPeer{Listen: b.Topics.Listen, Advertise: b.Topics.Advertise, TLS: b.Peer.TLS})
	}
	if !l.tainted("consensus") {
		l.checkDefaultReplication(c)
	}
}

// DefaultReplicationKey sets the mechanism of the topics that name none.
const DefaultReplicationKey = "kafka/quorate.replication"

// DefaultReplication returns the value of DefaultReplicationKey.
func (c *Config) DefaultReplication() string {
	return metadata.Empty().TopicConfig("", c.Kafka.Values()).Replication()
}

// checkDefaultReplication refuses a default that this node could not follow. The default ports of other backends
// are not checked, because the cluster may never use them.
func (l *loader) checkDefaultReplication(c *Config) {
	const key = DefaultReplicationKey
	name, backends := c.DefaultReplication(), c.TopicBackends()
	hasPlugin := slices.ContainsFunc(slices.Collect(maps.Values(backends)), func(section string) bool { return !IsBuiltIn(section) })
	if hasPlugin && backends[name] == "" { // it may be the name that a plugin reports, which only a query can tell
		return
	}
	delete(backends, Solo)
	choices := value{of: append([]string{metadata.InSyncReplicas}, slices.Sorted(maps.Keys(backends))...)}
	if err := choices.choice(name); err != nil {
		l.wrong(key, "%v", err)
	} else if b := c.Consensus.Backends[name]; IsBuiltIn(name) && b.Topics == (TopicsPeer{}) && !l.peerTLSTainted(name) {
		if _, err := c.TopicsPeerOf(name, BackendPeer{TLS: b.Peer.TLS}, TopicsPortOffset(name, nil)); err != nil {
			l.wrong(key, "%s has no port for topics: %v", name, err)
		}
	}
}
