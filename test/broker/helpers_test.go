package broker_test

import (
	"runtime/metrics"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/sdk/directbuffer"
)

// frameOf returns a request's length-prefixed wire form.
func frameOf(req kmsg.Request) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("hostile")).AppendRequest(nil, req, 1)
}

// heap returns the allocated and uncollected memory in MiB, including the write buffers outside the heap.
func heap() int {
	// runtime.ReadMemStats would stop the world, fifty times a second.
	in := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"},
	}
	metrics.Read(in)
	lent := directbuffer.Buffers.Lent() * directbuffer.BufferSize
	return (int(in[0].Value.Uint64()+in[1].Value.Uint64()+in[2].Value.Uint64()) + lent) >> 20
}
