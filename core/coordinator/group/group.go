package group

import (
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/logratelimit"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// kinds registers the kinds of group.
var kinds = []*kind{classicKind, consumerKind, shareKind}

// kind is a kind of group, which Kafka calls a group type.
type kind struct {
	name string // as ListGroups shows it and filters by it
	// keys lists the key versions of its records in __consumer_offsets. Each key continues with the
	// group id.
	keys []int16
	// new returns a group without records. It must not set a timer.
	new func(e *env, id string) group
}

// env is what the groups of one partition share. Like them, it belongs to the shard's goroutine.
type env struct {
	cfg    Config
	images Images
	timers *coordinator.Timers
	log    *slog.Logger
	quiet  logratelimit.Limiter
	groups *directory
}

// group is a group of any kind, without its offsets. A kind's own APIs reach its own methods through
// a type assertion.
type group interface {
	// replay applies one of the kind's records, or its tombstone if value is nil. key is what follows
	// the group id.
	replay(version int16, key, value []byte) error
	// start gives every member a fresh session: the time of its last heartbeat is not in the log.
	start(now time.Time)
	// stop answers waiting requests with code. It is called when the leadership ends, and when the
	// group is dropped as unused, after which none of its timers may fire.
	stop(code protocol.ErrorCode)
	// listing returns what ListGroups shows.
	listing() (protocolType, state string)
	// size returns the number of members.
	size() int
	// isEmpty reports whether no client uses the group, so that DeleteGroups may erase it.
	isEmpty() bool
	// erase calls write with the key of each of the group's records.
	erase(write func(key []byte))
	// expire erases the group if it is no longer needed. The sweep calls it if no offsets remain.
	expire(ts *tombstones)
	// unused reports whether the group has neither records nor other state to keep.
	unused() bool
}

// classicServer is a group that serves members of the classic protocol.
type classicServer interface {
	// join adds a member, or lets it rejoin.
	join(t *coordinator.Turn, req *kmsg.JoinGroupRequest, client ClientInfo, reply *joinReply)
	// sync gives a member its assignment.
	sync(t *coordinator.Turn, req *kmsg.SyncGroupRequest, reply *syncReply)
	// heartbeat renews a member's session, and tells it when to rejoin. It answers from memory: a
	// member must not lose its session because replication is slow.
	heartbeat(now time.Time, req *kmsg.HeartbeatRequest) protocol.ErrorCode
	// leave removes members, and answers with one code for each.
	leave(t *coordinator.Turn, members []kmsg.LeaveGroupRequestMember, r coordinator.Reply[[]protocol.ErrorCode])
}

// offsetOwner is a group that may have committed offsets. offsetStore holds them.
type offsetOwner interface {
	// checkCommit checks whether the sender may commit.
	checkCommit(now time.Time, req *kmsg.OffsetCommitRequest, transactional bool) protocol.ErrorCode
	// checkFetch checks whether a sender that names a member may fetch offsets.
	checkFetch(member string, epoch int32) protocol.ErrorCode
	// checkOffsetDelete checks whether offsets may be deleted, and returns the topics that are exempt.
	checkOffsetDelete() (subscriptions, protocol.ErrorCode)
	retention() retention
}

var _, _ interface {
	classicServer
	offsetOwner
} = (*classicGroup)(nil), (*consumerGroup)(nil)

// consumerProtocol is the protocol type of groups that consume topics.
const consumerProtocol = "consumer"

// writeRetry is the pause before a failed write that no client will repeat is tried again.
const writeRetry = time.Second
