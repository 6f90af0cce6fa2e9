package protocol

import "runtime"

// slowLane holds one token per goroutine in the lane.
var slowLane = make(chan struct{}, SlowLaneWidth())

// SlowLaneWidth returns the slow lane's capacity, which leaves one CPU free if there are at least two.
func SlowLaneWidth() int { return max(1, runtime.GOMAXPROCS(0)-1) }

// EnterSlowLane waits for a turn to do work that a client can make expensive with a few bytes, such as
// decoding a flood of tiny elements or a decompression bomb. Across the process, such work always
// leaves one CPU free for other clients. Call leave when the work is done. Until then the caller must
// not wait for anything else, and must call YieldSlowLane if the work takes many milliseconds.
func EnterSlowLane() (leave func()) {
	slowLane <- struct{}{}
	return func() { <-slowLane }
}

// YieldSlowLane lets goroutines that are waiting for the slow lane run first. The caller must be in
// the lane.
func YieldSlowLane() {
	<-slowLane
	slowLane <- struct{}{}
}
