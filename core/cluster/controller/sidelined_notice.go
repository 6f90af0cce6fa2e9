package controller

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// sidelinedTag is the tagged field of BrokerHeartbeatResponse that tells a broker the index of an image in which it is
// sidelined. A link that loses large packets may carry nothing else, not even the record itself.
const sidelinedTag = 10041

func setSidelinedAt(resp *kmsg.BrokerHeartbeatResponse, index uint64) {
	resp.UnknownTags.Set(sidelinedTag, binary.BigEndian.AppendUint64(nil, index))
}

// sidelinedAt returns 0 if the broker is not sidelined.
func sidelinedAt(resp *kmsg.BrokerHeartbeatResponse) (index uint64) {
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == sidelinedTag && len(value) == 8 {
			index = binary.BigEndian.Uint64(value)
		}
	})
	return index
}

// SidelinedAt returns the index of the controller's image if that showed this broker as sidelined at the last heartbeat,
// and otherwise 0.
func (r *Registration) SidelinedAt() uint64 { return r.sidelinedAt.Load() }
