package record

import (
	"errors"
	"runtime"

	"github.com/quorate/quorate/protocol"
)

// quickLane and bombLane bound how many batches are decompressed for clients at a time: each holds
// memory, up to the window of zstd or a block of snappy. A batch that becomes more than quickRatio
// times as large, and more than quickBytes, moves to bombLane, so that ordinary batches never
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

// read calls f with a window onto the records of b, once they may be decompressed. It may call f
// again from the beginning if the records turn out to be unusually large or need a larger window.
// The error comes from f, or wraps ErrMalformed.
func (b Batch) read(limits decoderLimits, f func(*window) error) error {
	if b.Codec() == None {
		_, err := b.readWith(limits, turn{}, f)
		return err
	}
	quick := limits
	quick.MaxBytes = min(limits.MaxBytes, max(quickBytes, quickRatio*len(b.Payload())))
	hadReserve, err := b.readWith(quick, quickTurn(limits.MaxBytes-quick.MaxBytes), f)
	if errors.Is(err, ErrTooLarge) && hadReserve {
		err = b.readSlowly(limits, f)
	}
	if errors.Is(err, errFarMatch) {
		defer enterWideLane()()
		limits.wide = true
		err = b.readSlowly(limits, f)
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
	_, err := b.readWith(limits, slowTurn(), f)
	return err
}

// readWith ends the turn. It reports whether the turn had a reserve that it did not get to use.
func (b Batch) readWith(limits decoderLimits, t turn, f func(*window) error) (hadReserve bool, err error) {
	w, err := openWindow(b.Codec(), b.Payload(), limits, t)
	if err != nil {
		return t.reserve > 0, err
	}
	defer w.close()
	err = f(w)
	return w.turn.reserve > 0, err
}

// A turn is a batch's place in quickLane or bombLane. The zero value is in neither.
type turn struct {
	lane          chan struct{}
	reserve       int64  // how many more bytes the batch may decompress to in bombLane
	leaveSlowLane func() // set in bombLane
}

// quickTurn waits for a place in quickLane.
func quickTurn(reserve int) turn {
	quickLane <- struct{}{}
	return turn{lane: quickLane, reserve: int64(reserve)}
}

// slowTurn is for a caller that has entered bombLane.
func slowTurn() turn { return turn{lane: bombLane, leaveSlowLane: protocol.EnterSlowLane()} }

// extend moves to bombLane if that has room, and returns the bytes gained. Ordinary logs can exceed quickRatio, and a
// restart would nearly double their cost. Waiting for room would hold the decoder's memory.
func (t *turn) extend() (gained int64) {
	if t.reserve == 0 {
		return 0
	}
	select {
	case bombLane <- struct{}{}:
		gained = t.reserve
		t.leave()
		*t = slowTurn()
	default:
	}
	return gained
}

func (t *turn) yield() {
	if t.lane == bombLane {
		protocol.YieldSlowLane()
	} else {
		runtime.Gosched()
	}
}

func (t *turn) leave() {
	if t.lane == bombLane {
		t.leaveSlowLane()
	}
	if t.lane != nil {
		<-t.lane
	}
}
