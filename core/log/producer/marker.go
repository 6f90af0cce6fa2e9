package producer

import (
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// marker is the transaction marker of a control batch; not ok for any other batch.
type Marker struct {
	record.Marker
	ok bool
}

// markerOf returns the marker of a whole batch. The error is a *protocol.Error.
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
