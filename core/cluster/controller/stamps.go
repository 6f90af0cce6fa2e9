package controller

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// stampTag is the tagged field in which a heartbeat carries the stamp of its broker's disk; see metadata.Broker.Stamp.
const stampTag = 10040

func setStamp(req *kmsg.BrokerHeartbeatRequest, stamp uint64) {
	req.UnknownTags.Set(stampTag, binary.BigEndian.AppendUint64(nil, stamp))
}

// noteStamp remembers the stamp in a heartbeat of the broker's current registration.
func (l *liveness) noteStamp(req *kmsg.BrokerHeartbeatRequest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contactLocked(req.BrokerID)
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == stampTag && len(value) == 8 {
			c.stamp, c.stampEpoch = binary.BigEndian.Uint64(value), req.BrokerEpoch
		}
	})
	l.contacts[req.BrokerID] = c
}

// stampOf returns the highest stamp that a broker is known to have reached. It is written only with records that
// change the broker anyway, which every start, stop and failure does.
func (l *liveness) stampOf(d *metadata.Delta, id int32) uint64 {
	b, ok := d.Broker(id)
	if !ok || d.FeatureLevel() < metadata.DiskSafetyLevel {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.contactLocked(id); c.stampEpoch == b.Epoch {
		return max(b.Stamp, c.stamp)
	}
	return b.Stamp
}
