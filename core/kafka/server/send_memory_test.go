package server

import (
	"bytes"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// partlyInMemory holds records in a file, and those before a position in memory too.
type partlyInMemory struct {
	inTemp
	memory       []byte
	lent, onLoan *atomic.Int64
}

func (r partlyInMemory) Lend(from, to int64, use func([][]byte)) bool {
	to = min(to, int64(len(r.memory)))
	if from >= to {
		return false
	}
	r.lent.Store(to)
	r.onLoan.Add(1)
	defer r.onLoan.Add(-1)
	middle := (from + to) / 2
	use([][]byte{r.memory[from:middle], r.memory[middle:to]})
	return true
}

// The responses are larger than a socket's buffers, and the client starts to read only once sending has begun.
func TestRecordsAreSentFromMemory(t *testing.T) {
	t.Parallel()
	const size = 16 << 20
	content := noise(size)
	file := tempFile(t, content)
	for _, inMemory := range []int{1, 5<<20 + 3, size - 1, size} {
		h := start(t, nil)
		var released atomic.Int32
		var lent, onLoan atomic.Int64
		h.handler.records[0] = func() protocol.Records {
			return partlyInMemory{inTemp{released: &released, file: file, size: size}, content[:inMemory], &lent, &onLoan}
		}
		c := h.dial(t, "clients")
		c.send(request(5, fetchOf(1), 12))
		must.Eventually(t, "a blocked response holds no memory", func() bool {
			return lent.Load() >= int64(min(inMemory, 2)) && onLoan.Load() == 0
		})
		frame, err := protocol.ReadResponseFrame(c, 2*size)
		must.NoError(t, err)
		req := kmsg.NewPtrFetchRequest()
		req.Version = 12
		resp, err := protocol.ParseResponse(frame, req)
		must.NoError(t, err)
		if got := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches; !bytes.Equal(got, content) || lent.Load() != int64(inMemory) {
			t.Errorf("%d bytes in memory: %d were lent, and %d arrived, or the wrong ones", inMemory, lent.Load(), len(got))
		}
	}
}
