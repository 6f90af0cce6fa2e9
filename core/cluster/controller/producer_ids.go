package controller

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// idAllocator hands out producer ids and replica ids. Neither is ever reused.
type idAllocator struct {
	draft *draft
}

// producerIDBlock is how many producer ids a broker gets at a time. It fetches the next block when half are left, and
// those must outlast an outage of the metadata log. A broker that restarts discards its ids, so a much larger block could
// overtake the clock; see metadata.Image.AheadOfLogs.
const producerIDBlock = 100_000

// nextProducerID starts a cluster's producer ids from the clock. A producer that is redirected from another cluster keeps its id.
// If a producer here had the same one, the records of either could be acknowledged as duplicates, and not be stored.
func nextProducerID(d *draft) int64 {
	next := d.delta.NextProducerID()
	if next < metadata.MinUniqueProducerID {
		return max(next, d.now.UnixMicro())
	}
	return next
}

// allocateProducerIDs answers AllocateProducerIDs (key 67, KIP-730).
func (a *idAllocator) allocateProducerIDs(req *kmsg.AllocateProducerIDsRequest) *kmsg.AllocateProducerIDsResponse {
	resp := kmsg.NewPtrAllocateProducerIDsResponse()
	start := nextProducerID(a.draft)
	_, err := brokerAtEpoch(a.draft.delta, req.BrokerID, req.BrokerEpoch)
	if err == nil {
		err = a.draft.stage(metadata.ProducerIDsRecord{BrokerID: req.BrokerID, BrokerEpoch: req.BrokerEpoch, NextProducerID: start + producerIDBlock})
	}
	if err != nil {
		resp.ErrorCode, _ = result(err)
		return resp
	}
	resp.ProducerIDStart, resp.ProducerIDLen = start, producerIDBlock
	return resp
}
