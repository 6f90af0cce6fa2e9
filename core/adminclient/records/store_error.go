package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
)

// blameStore replaces Kafka's text for a storage error, which speaks of a disk, if the offset is in the object store.
func (r *Reader) blameStore(ctx context.Context, p *Partition, offset int64, cause error) error {
	if !errors.Is(cause, kerr.KafkaStorageError) {
		return cause
	}
	dial := func(id int) kmsg.Requestor { return r.client.Broker(id) }
	tiers, err := adminclient.AskTiered(ctx, r.Scope.Topic, map[int32]int32{p.ID: p.Leader}, dial)
	if err != nil || len(tiers) == 0 || offset >= tiers[0].LocalStart {
		return cause
	}
	return fmt.Errorf("the leader cannot read offset %d from the object store: %s", offset, cmp.Or(tiers[0].Error, "see the cluster's health"))
}
