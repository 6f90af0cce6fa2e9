package controller

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/clustertime"
)

// Heartbeats carry each broker's clock, and their answers the cluster's time. So do registrations, because a broker opens
// its logs, and may be unfenced, before the others have sent a heartbeat. Each tagged field holds microseconds since 1970,
// as eight big-endian bytes.
const (
	clockTag    = 10080 // of a request
	earliestTag = 10081 // of a response
	latestTag   = 10082
)

func setTime(tags *kmsg.Tags, tag uint32, at time.Time) {
	if !at.IsZero() {
		tags.Set(tag, binary.BigEndian.AppendUint64(nil, uint64(at.UnixMicro())))
	}
}

// timeIn returns zero if the tag is absent.
func timeIn(tags *kmsg.Tags, tag uint32) (at time.Time) {
	tags.Each(func(each uint32, value []byte) {
		if each == tag && len(value) == 8 {
			at = time.UnixMicro(int64(binary.BigEndian.Uint64(value)))
		}
	})
	return at
}

// clockPoll collects the nodes' clocks during one term.
type clockPoll struct {
	*clustertime.Poll
	clusterID string
}

// note records the clock in a request, if that comes from one of nodes.
func (p clockPoll) note(req kmsg.Request, nodes []int32) {
	var node int32
	var wall time.Time
	switch req := req.(type) {
	case *kmsg.BrokerHeartbeatRequest:
		node, wall = req.BrokerID, timeIn(&req.UnknownTags, clockTag)
	case *kmsg.BrokerRegistrationRequest:
		if req.ClusterID == p.clusterID {
			node, wall = req.BrokerID, timeIn(&req.UnknownTags, clockTag)
		}
	}
	if !wall.IsZero() && slices.Contains(nodes, node) {
		p.Hear(node, wall)
	}
}

// tell adds the time of nodes to the answer to a heartbeat or a registration.
func (p clockPoll) tell(resp kmsg.Response, nodes []int32) {
	var tags *kmsg.Tags
	switch resp := resp.(type) {
	case *kmsg.BrokerHeartbeatResponse:
		tags = &resp.UnknownTags
	case *kmsg.BrokerRegistrationResponse:
		tags = &resp.UnknownTags
	default:
		return
	}
	span := p.Span(nodes)
	setTime(tags, earliestTag, span.Earliest)
	setTime(tags, latestTag, span.Latest)
}

// nodesOf returns the ids of all brokers and voters. Without the voters, the first founder to register would be a majority.
func nodesOf(img *metadata.Image, o *Oversight) (ids []int32) {
	if o != nil {
		ids = brokerIDs(o.Voters())
	}
	for b := range img.Brokers() {
		ids = append(ids, b.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// learnTime takes the cluster's time from the controller's answer.
func (r *Registration) learnTime(tags *kmsg.Tags) {
	knew := r.cfg.Clock.Known()
	r.cfg.Clock.Learn(clustertime.Span{Earliest: timeIn(tags, earliestTag), Latest: timeIn(tags, latestTag)})
	if !knew && r.cfg.Clock.Known() {
		r.log.Info("learned the cluster's time")
	}
	r.logSkew()
}

// logSkew logs once when this node's clock goes wrong, and once when it is right again.
func (r *Registration) logSkew() {
	span, own := r.cfg.Clock.Bounds(), r.cfg.Clock.Own()
	skewed := span.Earliest.Sub(own) > clustertime.Tolerance || own.Sub(span.Latest) > clustertime.Tolerance
	switch {
	case skewed && !r.skewed:
		r.log.Warn("this node's clock is wrong; using the cluster's time", "clock", own, "cluster_time", span.Latest)
	case !skewed && r.skewed:
		r.log.Info("this node's clock is right again")
	}
	r.skewed = skewed
}
