package restore

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/view/phrase"
	"github.com/quorate/quorate/core/view/storage"
)

// checkRoom fails if the new topics cannot fit, however they are placed. Full disks would refuse every producer of the cluster.
func (r *run) checkRoom(ctx context.Context) error {
	var oneCopy, needed int64
	for _, t := range r.unfinished() {
		if !t.isInProgress(r.state.Image) && !r.state.Config(t.Name).With(t.Settings).Tiered() {
			oneCopy, needed = oneCopy+t.Bytes, needed+t.Bytes*int64(t.Replicas)
		}
	}
	var brokers []int32
	for b := range r.state.Image.Brokers() {
		brokers = append(brokers, b.ID)
	}
	room := oneCopy * int64(len(brokers)) // each broker holds at most one copy; without a report, assume that it fits
	for _, report := range storage.Ask(ctx, brokers, func(id int) kmsg.Requestor { return r.cluster.Broker(int32(id)) }) {
		if s := report.Space; s.Enforced {
			room -= max(0, oneCopy-max(0, s.Free-s.Floor))
		}
	}
	if needed <= room {
		return nil
	}
	return fmt.Errorf("the replicas need up to %s, and the brokers have room for %s above disk.min.free.bytes; make room, or restore fewer topics",
		phrase.Bytes(needed), phrase.Bytes(room))
}
