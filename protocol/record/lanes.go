package record

import (
	"errors"
	"runtime"

	"github.com/quorate/quorate/protocol"
)

// quickLane and bombLane bound how many batches are decompressed for clients at a time: each holds
// memory, up to the window of zstd or a block of snappy. A batch that becomes more than quickRatio
// times as large, and more than quickBytes, restarts in bombLane, so that ordinary batches never
// wait behind decompression bombs. Bombs share protocol's slow lane with other slow work, and yield
// to it.
var (
	quickLane = make(chan struct{}, 2*runtime.GOMAXPROCS(0))
	bombLane  = make(chan struct{}, protocol.SlowLaneWidth())

	// wideLane admits batches that need a zstd window above zstdWindow, one at a time across the process.
	wideLane = make(chan struct{}, 1)
)

const (
	quickRatio = 8
	quickBytes = 1 << 20
)

// read calls f with a window onto the records of b, once they may be decompressed. It calls f
// again from the beginning if the records turn out to be unusually large or need a larger window.
// The error comes from f, or wraps ErrMalformed.
func (b Batch) read(limits DecompressLimits, f func(*window) error) error {
	if b.Codec() == None {
		return b.readWith(decoderLimits{limits, false}, runtime.Gosched, f)
	}
	quick := limits
	quick.MaxBytes = min(limits.MaxBytes, max(quickBytes, quickRatio*len(b.Payload())))
	err := b.readQuickly(quick, f)
	if errors.Is(err, ErrTooLarge) && quick.MaxBytes < limits.MaxBytes {
		err = b.readSlowly(decoderLimits{limits, false}, f)
	}
	if errors.Is(err, errFarMatch) {
		defer enterWideLane()()
		err = b.readSlowly(decoderLimits{limits, true}, f)
	}
	return err
}

// enterWideLane waits its turn to read with decoderLimits.wide. Enter it before the other lanes: its holder may have to
// wait for them.
func enterWideLane() (leave func()) {
	wideLane <- struct{}{}
	return func() { <-wideLane }
}

func (b Batch) readSlowly(limits decoderLimits, f func(*window) error) error {
	bombLane <- struct{}{}
	defer func() { <-bombLane }()
	defer protocol.EnterSlowLane()()
	return b.readWith(limits, protocol.YieldSlowLane, f)
}

func (b Batch) readQuickly(limits DecompressLimits, f func(*window) error) error {
	quickLane <- struct{}{}
	defer func() { <-quickLane }()
	return b.readWith(decoderLimits{limits, false}, runtime.Gosched, f)
}

// readWith calls pause after each time slice.
func (b Batch) readWith(limits decoderLimits, pause func(), f func(*window) error) error {
	w, err := openWindow(b.Codec(), b.Payload(), limits, pause)
	if err != nil {
		return err
	}
	defer w.close()
	return f(w)
}
