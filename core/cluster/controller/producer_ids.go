package controller

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// idAllocator hands out producer ids and replica ids. Neither is ever reused.
type idAllocator struct {
	draft *draft
}

// producerIDBlock is how many producer ids a broker gets at a time. A broker that
// restarts discards the rest of its block.
const producerIDBlock = 1000

// allocateProducerIDs answers AllocateProducerIDs (key 67, KIP-730).
func (a *idAllocator) allocateProducerIDs(req *kmsg.AllocateProducerIDsRequest) *kmsg.AllocateProducerIDsResponse {
	resp := kmsg.NewPtrAllocateProducerIDsResponse()
	start := a.draft.delta.NextProducerID()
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
