package group

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

func TestConsumerGroupSizeIsBounded(t *testing.T) {
	scenario(t, func(c *Config) { c.MaxConsumers = 2 }, func(t *testing.T, b *broker) {
		first := b.agent("orders")
		want(t, "first", first.join(), protocol.None)
		want(t, "second", b.agent("orders").join(), protocol.None)
		want(t, "third", b.agent("orders").join(), protocol.GroupMaxSizeReached)
		want(t, "classic third", b.oldClient().join(), protocol.GroupMaxSizeReached)
		first.topics = append(first.topics, "clicks")
		want(t, "a member's larger subscription", first.beat(), protocol.None)
	})
}

func TestSubscriptionBytesAreBounded(t *testing.T) {
	scenario(t, func(c *Config) { c.MaxGroupBytes = 2 * len("client"+"orders") }, func(t *testing.T, b *broker) {
		first, second := b.agent("orders"), b.agent("orders")
		want(t, "first", first.join(), protocol.None)
		want(t, "a classic member's metadata", b.oldClient().join(), protocol.GroupMaxSizeReached)
		want(t, "second", second.join(), protocol.None)
		second.regex = new("x")
		want(t, "one byte more", second.beat(), protocol.GroupMaxSizeReached)
		b.reconfigure(func(c *Config) { c.MaxGroupBytes = 1 })
		want(t, "an unchanged member after the limit was lowered", first.beat(), protocol.None)
	})
}

func TestNumberOfGroupsIsBounded(t *testing.T) {
	scenario(t, func(c *Config) { c.MaxGroups = 1 }, func(t *testing.T, b *broker) {
		join(t, b.consumer())
		c, a := b.consumer(), b.agent("orders")
		c.group, a.group = "other", "other"
		want(t, "classic join", c.join(), protocol.CoordinatorNotAvailable)
		want(t, "join", a.join(), protocol.CoordinatorNotAvailable)
		want(t, "commit", c.commit("orders", 0, 1), protocol.CoordinatorNotAvailable)
	})
}

func TestRoomInAClassicGroup(t *testing.T) {
	// The limit is two. Member "first" has rejoined, and "second" may have.
	for _, tt := range []struct {
		name     string
		state    state
		rejoined bool
		id       string
		want     bool
	}{
		{"a pending member holds the free slot", preparing, false, "", false},
		{"a pending member may take the free slot", preparing, false, "pending", true},
		{"a pending member cannot join when all slots are taken", preparing, true, "pending", false},
		{"a member may repeat its join", preparing, true, "second", true},
		{"a stable group that is full", stable, false, "pending", false},
	} {
		g := newClassicGroup(&env{cfg: Config{MaxGroupSize: 2}}, "g")
		g.add(&classicMember{id: "first", join: &joinReply{}})
		g.add(&classicMember{id: "second"})
		if tt.rejoined {
			g.members["second"].join = &joinReply{}
		}
		g.state, g.pending["pending"] = tt.state, &coordinator.Timer{}
		if got := g.hasRoom(tt.id); got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestLowestValidSettings(t *testing.T) {
	scenario(t, func(c *Config) {
		c.MinSessionTimeout, c.MaxSessionTimeout = session, session
		c.InitialRebalanceDelay, c.MaxOffsetMetadataBytes = 0, 0
	}, func(t *testing.T, b *broker) { join(t, b.consumer()) })
}

func TestCommitSizeCountsEveryRepeatedField(t *testing.T) {
	long := strings.Repeat("x", 10_000)
	scenario(t, nil, func(t *testing.T, b *broker) {
		req := b.consumer().commitRequest(long, 0, 1)
		req.Topics[0].Partitions[0].Metadata = &long
		req.Group, req.Topics = long, slices.Repeat(req.Topics, 600)
		want(t, "commit", b.sendCommit(req), protocol.InvalidCommitOffsetSize)
	})
}

// A request's strings have at most 32767 bytes. A stored string derived from one, such as a member id, must not be
// longer: kmsg would encode the record as a tombstone, and kbin would leave the string out.
func TestLongestStringsSurviveFailover(t *testing.T) {
	long := strings.Repeat("x", maxGroupIDBytes)
	scenario(t, func(c *Config) { c.MaxOffsetMetadataBytes = len(long) }, func(t *testing.T, b *broker) {
		c := b.static(long)
		c.group, c.kind, c.protocols = long, long, []string{long}
		join(t, c)
		req := c.commitRequest("orders", 0, 5)
		req.Topics[0].Partitions[0].Metadata = &long
		want(t, "commit", b.sendCommit(req), protocol.None)
		a := b.agent("orders")
		a.id, a.instance = long, &long
		want(t, "join with the new protocol", a.join(), protocol.None)

		b.failover()
		want(t, "classic heartbeat", c.heartbeat(), protocol.None)
		want(t, "heartbeat with the new protocol", a.beat(), protocol.None)
		b.wantOffsets(long, map[topicPartition]int64{{"orders", 0}: 5})
	})
}
