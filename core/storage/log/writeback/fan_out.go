package writeback

import "sync"

const (
	// maxFanOut is the most readers for which the pool pays. It saves once for each append, but costs a copy for each reader,
	// which the page cache does not.
	maxFanOut = 4.5
	// fanOutBytes is how much a log grows until its earlier reads count half. Readers take turns, so the last few reads say little.
	fanOutBytes = 2 << 20
)

// fanOut estimates how many times a log's records are read. It compares all reads with the progress of the foremost reader,
// so it does not matter how far behind the readers are.
type fanOut struct {
	mu       sync.Mutex
	sent     int64 // offsets
	first    int64 // those of them that no reader had before
	furthest int64 // the offset that the foremost reader has reached

	// Owned by Run.
	written int64 // bytes, since the counts were last halved
	high    bool  // the last estimate was above maxFanOut
}

func (f *fanOut) addSent(from, end int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sent += end - from
	f.first += max(0, end-max(from, f.furthest))
	f.furthest = max(f.furthest, end)
}

func (f *fanOut) addWritten(bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.high = float64(f.sent) > maxFanOut*float64(f.first)
	if f.written += bytes; f.written >= fanOutBytes {
		f.written, f.sent, f.first = 0, f.sent/2, f.first/2
	}
}
