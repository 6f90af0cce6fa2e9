package group

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
)

// Config holds the group coordinator's settings. Kafka's name is in brackets.
type Config struct {
	// Authorization limits a regular expression to the topics that its member may describe. The
	// caller makes all other checks.
	Authorization func(*metadata.Image) *acl.Policy
	// MinSessionTimeout and MaxSessionTimeout bound the timeout that a member may request
	// [group.min.session.timeout.ms, group.max.session.timeout.ms]. Short sessions detect failures
	// sooner but need more heartbeats. Default 6 s and 30 min.
	MinSessionTimeout, MaxSessionTimeout time.Duration
	// InitialRebalanceDelay is how long the first rebalance of an empty group waits for more members
	// [group.initial.rebalance.delay.ms]. Default 3 s; 0 suits development, where consumers start one
	// at a time.
	InitialRebalanceDelay time.Duration
	// NewMemberJoinTimeout is the session timeout of a new member that is waiting for
	// its first rebalance to end. Default 5 min, as in Kafka.
	NewMemberJoinTimeout time.Duration
	// MaxGroupSize is how many members a group may have, including those that have only received
	// their member id [group.max.size]. Default 10000.
	MaxGroupSize int
	// MaxGroupBytes bounds the total metadata that a group's members send to their leader; a member
	// that would exceed it is answered GROUP_MAX_SIZE_REACHED. Default 64 MiB.
	MaxGroupBytes int
	// MaxGroups is how many groups one partition of __consumer_offsets may hold; further
	// groups are answered COORDINATOR_NOT_AVAILABLE. Default 100000.
	MaxGroups int
	// ConsumerSessionTimeout is how long a member of the new protocol may be silent before it is
	// removed [group.consumer.session.timeout.ms]. Default 45 s.
	ConsumerSessionTimeout time.Duration
	// ConsumerHeartbeatInterval is how often those members are asked to send heartbeats, whose
	// responses carry their assignments [group.consumer.heartbeat.interval.ms]. Default 5 s.
	ConsumerHeartbeatInterval time.Duration
	// MaxConsumers is how many of those members a group may have [group.consumer.max.size].
	// Default 10000.
	MaxConsumers int
	// ShareSessionTimeout, ShareHeartbeatInterval and MaxShareMembers are the same for share groups
	// [group.share.session.timeout.ms, group.share.heartbeat.interval.ms, group.share.max.size]. Default 45 s, 5 s, 200.
	ShareSessionTimeout, ShareHeartbeatInterval time.Duration
	MaxShareMembers                             int
	// Assignors lists the assignors that members may request, the default first
	// [group.consumer.assignors]. Default uniform, range.
	Assignors []string
	// Upgrade lets a member of the new protocol join a classic group that has members, which then
	// becomes a consumer group. Downgrade converts it back when the last such member leaves
	// [group.consumer.migration.policy]. Both are on by default.
	Upgrade, Downgrade bool
	// MaxOffsetMetadataBytes bounds the string that a commit may carry
	// [offset.metadata.max.bytes]. Default 4096.
	MaxOffsetMetadataBytes int
	// OffsetsRetention is how long offsets are kept after their group becomes empty
	// [offsets.retention.minutes]. For offsets without a group, or of a topic that the
	// group no longer subscribes to, it counts from the commit. Default 7 days.
	OffsetsRetention func() time.Duration
	// OffsetsRetentionCheckInterval is the interval between checks for expired offsets
	// [offsets.retention.check.interval.ms]. Default 10 min.
	OffsetsRetentionCheckInterval time.Duration
	// Shard configures the underlying coordinator shards.
	Shard coordinator.Config
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config {
	return Config{
		MinSessionTimeout:             6 * time.Second,
		MaxSessionTimeout:             30 * time.Minute,
		InitialRebalanceDelay:         3 * time.Second,
		NewMemberJoinTimeout:          5 * time.Minute,
		MaxGroupSize:                  10_000,
		MaxGroupBytes:                 64 << 20,
		MaxGroups:                     100_000,
		ConsumerSessionTimeout:        45 * time.Second,
		ConsumerHeartbeatInterval:     5 * time.Second,
		MaxConsumers:                  10_000,
		ShareSessionTimeout:           45 * time.Second,
		ShareHeartbeatInterval:        5 * time.Second,
		MaxShareMembers:               200,
		Assignors:                     []string{"uniform", "range"},
		Upgrade:                       true,
		Downgrade:                     true,
		MaxOffsetMetadataBytes:        4096,
		OffsetsRetention:              func() time.Duration { return 7 * 24 * time.Hour },
		Authorization:                 new(metadata.Policies).In,
		OffsetsRetentionCheckInterval: 10 * time.Minute,
		Shard:                         coordinator.DefaultConfig(),
	}
}

// Validate reports all problems with the config.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(c.MinSessionTimeout > 0, "minimum session timeout %v: must be above 0", c.MinSessionTimeout)
	check(c.MaxSessionTimeout >= c.MinSessionTimeout, "maximum session timeout %v: must not be below the minimum %v", c.MaxSessionTimeout, c.MinSessionTimeout)
	check(c.InitialRebalanceDelay >= 0, "initial rebalance delay %v: must not be negative", c.InitialRebalanceDelay)
	check(c.NewMemberJoinTimeout > 0, "new member join timeout %v: must be above 0", c.NewMemberJoinTimeout)
	check(c.MaxGroupSize > 0, "maximum group size %d: must be above 0", c.MaxGroupSize)
	check(c.MaxGroupBytes > 0, "maximum group bytes %d: must be above 0", c.MaxGroupBytes)
	check(c.MaxGroups > 0, "maximum number of groups %d: must be above 0", c.MaxGroups)
	check(c.ConsumerSessionTimeout > c.ConsumerHeartbeatInterval, "consumer session timeout %v: must be above the heartbeat interval %v", c.ConsumerSessionTimeout, c.ConsumerHeartbeatInterval)
	check(c.ConsumerHeartbeatInterval > 0, "consumer heartbeat interval %v: must be above 0", c.ConsumerHeartbeatInterval)
	check(c.MaxConsumers > 0, "maximum number of consumers in a group %d: must be above 0", c.MaxConsumers)
	check(c.ShareHeartbeatInterval > 0 && c.ShareSessionTimeout > c.ShareHeartbeatInterval, "share heartbeat interval %v: must be above 0 and below the session timeout %v", c.ShareHeartbeatInterval, c.ShareSessionTimeout)
	check(c.MaxShareMembers > 0, "maximum number of members of a share group %d: must be above 0", c.MaxShareMembers)
	check(len(c.Assignors) > 0, "assignors: at least one is required")
	for _, name := range c.Assignors {
		check(assignors[name] != nil, "assignor %q: want uniform or range", name)
	}
	check(c.MaxOffsetMetadataBytes >= 0, "maximum offset metadata bytes %d: must not be negative", c.MaxOffsetMetadataBytes)
	check(c.OffsetsRetentionCheckInterval > 0, "offsets retention check interval %v: must be above 0", c.OffsetsRetentionCheckInterval)
	errs = append(errs, c.Shard.Validate())
	return errors.Join(errs...)
}
