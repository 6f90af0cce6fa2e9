package api

import (
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/protocol/record"
)

// restores reports whether the request carries batches from a backup.
func (pr *production) restores() bool {
	return pr.transactionalID != nil && *pr.transactionalID == backups.RestoreID
}

// appendRestored appends batches with the offsets that they have. The log refuses any that do not continue it.
func (pr *production) appendRestored(req *protocol.ProduceRequest, t *metadata.Topic, p *replica.Partition) (replica.Appended, error) {
	if err := checkRestoring(pr.access.img, t.ID); err != nil {
		return replica.Appended{}, err
	}
	batches, err := req.Records()
	if err == nil {
		err = record.Validate(batches, record.Limits{AllowControl: true, AllowCompacted: true})
	}
	if err != nil {
		return replica.Appended{}, err
	}
	for b, err := range record.Split(batches) {
		if err != nil {
			return replica.Appended{}, err
		}
		if b.HasProducerID() || b.IsControl() && !b.IsCopiedMarker() {
			return replica.Appended{}, protocol.Errorf(protocol.InvalidRequest, "the restored batch at offset %d has a producer, or an unknown control record", b.BaseOffset())
		}
	}
	return p.AppendCopy(p.State().LeaderEpoch, batches)
}
