package wire

import (
	"bytes"
	"slices"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/consensus/consensuspb"
)

// codec is gRPC's protobuf codec on another buffer pool. The standard codec can use only the global pool.
type codec struct {
	standard encoding.CodecV2
	pool     mem.BufferPool
}

// Name implements encoding.CodecV2. It is empty so that the content type stays application/grpc.
func (codec) Name() string { return "" }

// Marshal implements encoding.CodecV2.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	if l, ok := v.(*loan); ok {
		return l.marshal()
	}
	m, ok := v.(proto.Message)
	if !ok {
		return c.standard.Marshal(v)
	}
	size := proto.Size(m)
	if mem.IsBelowBufferPoolingThreshold(size) {
		b, err := proto.MarshalOptions{UseCachedSize: true}.Marshal(m)
		return mem.BufferSlice{mem.SliceBuffer(b)}, err
	}
	b := c.pool.Get(size)
	var err error
	if *b, err = (proto.MarshalOptions{UseCachedSize: true}).MarshalAppend((*b)[:0], m); err != nil {
		return nil, err
	}
	return mem.BufferSlice{mem.NewBuffer(b, c.pool)}, nil
}

// Unmarshal implements encoding.CodecV2.
func (c codec) Unmarshal(data mem.BufferSlice, v any) error {
	if p, ok := v.(*consensuspb.ProposeRequest); ok && len(data) > 1 {
		return unmarshalProposal(data, p)
	}
	whole := data.MaterializeToBuffer(c.pool)
	if d, ok := v.(*Delivery); ok {
		return d.unmarshal(whole)
	}
	defer whole.Free()
	return c.standard.Unmarshal(mem.BufferSlice{whole}, v)
}

const proposalDataField = 4

// unmarshalProposal copies a proposal of several frames only once. The backend keeps its data, so that cannot be pooled.
func unmarshalProposal(data mem.BufferSlice, p *consensuspb.ProposeRequest) error {
	frames := make([][]byte, len(data))
	for i, frame := range data {
		frames[i] = frame.ReadOnlyData()
	}
	p.Reset()
	return mergeExcept(bytes.Join(frames, nil), p, proposalDataField, func(b []byte) error {
		p.Data = slices.Clip(b)
		return nil
	})
}
