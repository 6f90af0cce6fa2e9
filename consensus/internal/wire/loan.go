package wire

import (
	"slices"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/consensus/consensuspb"
)

// loanBytes is the size from which copying an entry costs more than waiting for gRPC to send it.
const loanBytes = 64 << 10

// SendBatch sends a batch, whose large entries are not copied into the message first. Like stream.Send, it no longer
// needs their data once it returns nil.
func SendBatch(stream consensuspb.Consensus_SubscribeServer, batch *consensuspb.EntryBatch) error {
	resp := &consensuspb.SubscribeResponse{Item: &consensuspb.SubscribeResponse_Batch{Batch: batch}}
	if !slices.ContainsFunc(batch.Entries, isLent) {
		return stream.Send(resp)
	}
	l := &loan{SubscribeResponse: resp, returned: make(chan struct{}, len(batch.Entries))}
	if err := stream.SendMsg(l); err != nil {
		return err
	}
	for range l.lent {
		select {
		case <-l.returned:
		case <-stream.Context().Done():
			return stream.Context().Err()
		}
	}
	return nil
}

func isLent(e *consensuspb.Entry) bool { return len(e.Data) >= loanBytes }

// A loan is a response that lends its entries' data to gRPC. Any other codec takes it for the response itself.
type loan struct {
	*consensuspb.SubscribeResponse
	lent     int
	returned chan struct{}
}

// Get implements mem.BufferPool.
func (*loan) Get(length int) *[]byte { return new(make([]byte, length)) }

// Put implements mem.BufferPool.
func (l *loan) Put(*[]byte) { l.returned <- struct{}{} }

// marshal writes each lent field last in its entry.
func (l *loan) marshal() (pieces mem.BufferSlice, err error) {
	batch := l.GetBatch()
	b := appendHead(nil, batchField, proto.Size(batch))
	for _, e := range batch.Entries {
		data, lends := e.Data, isLent(e)
		b = appendHead(b, entriesField, proto.Size(e))
		if lends {
			e.Data = nil
		}
		b, err = proto.MarshalOptions{}.MarshalAppend(b, e)
		e.Data = data
		if err != nil {
			return nil, err
		}
		if lends {
			pieces = append(pieces, mem.SliceBuffer(appendHead(b, dataField, len(data))), mem.NewBuffer(&data, l))
			b, l.lent = nil, l.lent+1
		}
	}
	b, err = proto.MarshalOptions{}.MarshalAppend(b, &consensuspb.EntryBatch{CommitIndex: batch.CommitIndex})
	return append(pieces, mem.SliceBuffer(b)), err
}

func appendHead(b []byte, field protowire.Number, size int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.BytesType), uint64(size))
}
