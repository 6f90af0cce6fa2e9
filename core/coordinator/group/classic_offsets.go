package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// checkCommit lets a consumer that assigns its own partitions commit while the group is empty.
func (g *classicGroup) checkCommit(now time.Time, req *kmsg.OffsetCommitRequest, transactional bool) protocol.ErrorCode {
	if !transactional && req.Generation < 0 && g.state == empty {
		return protocol.None
	}
	mem, code := g.inGeneration(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != protocol.None:
		return code
	case !transactional && g.state == completing: // it has the new generation but no assignment yet
		return protocol.RebalanceInProgress
	}
	g.touch(now, mem)
	return protocol.None
}

func (g *classicGroup) checkFetch(string, int32) protocol.ErrorCode { return protocol.None }

func (g *classicGroup) checkOffsetDelete() (subscriptions, protocol.ErrorCode) {
	if g.state != empty && g.protocolType != consumerProtocol {
		return subscriptions{}, protocol.NonEmptyGroup
	}
	return g.subscriptions(), protocol.None
}

// retention counts from when the group became empty. While it has members, it keeps the offsets of
// their topics, which are unknown during a rebalance and with other protocol types (KIP-211).
func (g *classicGroup) retention() retention {
	switch {
	case g.state == empty && g.recorded:
		return retention{since: g.since}
	case g.state == empty:
		return retention{}
	case g.state == stable && g.protocolType == consumerProtocol:
		return retention{kept: g.subscriptions()}
	}
	return retention{kept: subscriptions{unknown: true}}
}

// subscriptions reads the metadata of every member.
func (g *classicGroup) subscriptions() subscriptions {
	s := subscriptions{topics: map[string]struct{}{}}
	for _, m := range g.members {
		if len(m.protocols) == 0 {
			continue
		}
		var metadata kmsg.ConsumerMemberMetadata
		if metadata.ReadFrom(m.protocols[0].metadata) != nil {
			return subscriptions{unknown: true}
		}
		for _, topic := range metadata.Topics {
			s.topics[topic] = struct{}{}
		}
	}
	return s
}
