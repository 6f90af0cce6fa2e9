package producer

import (
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// Marker is the transaction marker of a batch. The zero value means that the batch is not a marker.
type Marker struct {
	record.Marker
	ok bool
}

// MarkerOf returns the marker of a complete batch. Errors are of type *protocol.Error.
func MarkerOf(b record.Batch) (Marker, error) {
	if !b.IsControl() {
		return Marker{}, nil
	}
	m, ok, err := b.Marker()
	if err != nil {
		return Marker{}, protocol.Errorf(protocol.InvalidRecord, "transaction marker: %v", err)
	}
	return Marker{Marker: m, ok: ok}, nil
}
