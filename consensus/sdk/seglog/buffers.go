package seglog

import (
	"time"

	"github.com/quorate/quorate/consensus/sdk/directbuffer"
)

// buffersIdle is how long after a log's last large write the process's unused buffers go back to the system.
const buffersIdle = 10 * time.Second

// buffers borrows a buffer for the duration of a large write, so a process needs one for each write in progress rather
// than for each log. Log.writeMu guards it.
type buffers struct{ idle *time.Timer }

func (*buffers) get() []byte {
	if page := directbuffer.Buffers.GetPage(); page != nil {
		return page
	}
	return make([]byte, 0, directbuffer.BufferSize)
}

func (b *buffers) put(buf []byte) {
	switch pooled := directbuffer.Buffers.Put(buf); {
	case !pooled:
	case b.idle == nil:
		b.idle = time.AfterFunc(buffersIdle, freeBuffers)
	default:
		b.idle.Reset(buffersIdle)
	}
}

func (b *buffers) close() {
	if b.idle != nil && b.idle.Stop() {
		freeBuffers()
	}
}

func freeBuffers() {
	directbuffer.Buffers.Trim()
	directbuffer.Buffers.Trim() // the first call spares every page that was used since the one before it
}
