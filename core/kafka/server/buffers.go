package server

import (
	"bufio"
	"math/bits"
	"sync"
)

// Buffers come in power-of-two size classes, so that a returned buffer fits the next request of a
// similar size.
const (
	minBufferBits = 12 // 4 KiB
	maxBufferBits = 24 // 16 MiB; larger buffers are not pooled
)

// buffer is pooled memory.
type buffer struct{ b []byte }

var buffers [maxBufferBits - minBufferBits + 1]sync.Pool

// bufferClass returns the class whose buffers have room for n bytes.
func bufferClass(n int) int {
	return max(bits.Len(uint(max(n, 1)-1))-minBufferBits, 0)
}

// bufferSize returns the capacity of a buffer for n bytes.
func bufferSize(n int) int {
	if class := bufferClass(n); class < len(buffers) {
		return 1 << (class + minBufferBits)
	}
	return n
}

// getBuffer returns an empty buffer with room for n bytes.
func getBuffer(n int) *buffer {
	class := bufferClass(n)
	if class < len(buffers) {
		if b, ok := buffers[class].Get().(*buffer); ok {
			return b
		}
	}
	return &buffer{make([]byte, 0, bufferSize(n))}
}

// putBuffer returns a buffer to the pool. It may have grown.
func putBuffer(b *buffer) {
	class := bits.Len(uint(cap(b.b))) - 1 - minBufferBits // the largest class that it can serve
	if class >= 0 && class < len(buffers) {
		b.b = b.b[:0]
		buffers[class].Put(b)
	}
}

// readerSize is how much of a connection's input is buffered, in bytes. Records that fit, such as a
// batch of the Java producer's default size, are used in place.
const readerSize = 16 << 10

// readers pools the input buffers, which only active connections hold.
var readers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, readerSize) }}
