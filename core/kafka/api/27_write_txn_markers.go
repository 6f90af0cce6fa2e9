package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// writeTxnMarkers answers WriteTxnMarkers (key 27), v1 and v2, from coordinators and from operators
// aborting a transaction that no longer has a coordinator.
func (a *transactionAPI) writeTxnMarkers(ctx context.Context, _ *Session, req *kmsg.WriteTxnMarkersRequest) (*kmsg.WriteTxnMarkersResponse, error) {
	return a.markers.Write(ctx, req), nil
}

func refuseTxnMarkers(req *kmsg.WriteTxnMarkersRequest, code int16) *kmsg.WriteTxnMarkersResponse {
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	for _, m := range req.Markers {
		marker := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
		for _, t := range m.Topics {
			out := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				out.Partitions = append(out.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: p, ErrorCode: code})
			}
			marker.Topics = append(marker.Topics, out)
		}
		resp.Markers = append(resp.Markers, marker)
	}
	return resp
}
