package wire

import (
	"bytes"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/consensus/consensuspb"
)

func TestLoanIsPlainProtobuf(t *testing.T) {
	batch := &consensuspb.EntryBatch{CommitIndex: 9}
	for i, size := range []int{loanBytes, 0, 3, 1 << 20, loanBytes - 1} {
		batch.Entries = append(batch.Entries, &consensuspb.Entry{Index: uint64(i), Term: 2, Data: bytes.Repeat([]byte{byte(i)}, size)})
	}
	want, got := &consensuspb.SubscribeResponse{Item: &consensuspb.SubscribeResponse_Batch{Batch: batch}}, &consensuspb.SubscribeResponse{}
	l := &loan{SubscribeResponse: proto.CloneOf(want), returned: make(chan struct{}, 2)}
	for _, marshal := range []func(any) (mem.BufferSlice, error){newCodec().standard.Marshal, newCodec().Marshal} {
		pieces, err := marshal(l)
		if err != nil || proto.Unmarshal(pieces.Materialize(), got) != nil || !proto.Equal(got, want) || len(l.returned) > 0 {
			t.Fatalf("the batch came back changed, or was returned early: %v", err)
		}
		pieces.Free()
	}
	if l.lent != 2 || len(l.returned) != 2 {
		t.Errorf("%d entries were lent and %d returned, want 2", l.lent, len(l.returned))
	}
}

func TestProposalOutlivesItsFrames(t *testing.T) {
	want, got := &consensuspb.ProposeRequest{GroupId: 1, ExpectedTerm: 2, Sequence: 3, Data: []byte("some data")}, &consensuspb.ProposeRequest{}
	b, err := proto.Marshal(want)
	if err == nil {
		err = newCodec().Unmarshal(mem.BufferSlice{mem.SliceBuffer(b[:10]), mem.SliceBuffer(b[10:])}, got)
	}
	clear(b)
	if err != nil || !proto.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}
