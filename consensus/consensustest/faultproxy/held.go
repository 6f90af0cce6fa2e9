package faultproxy

import (
	"bytes"
	"net"
	"time"
)

const (
	pieceBytes = 32 << 10
	// maxAhead bounds the pieces that wait in one direction of a held connection. The rest stays in the socket, and
	// counts as sent when it is read.
	maxAhead = 1024
)

// piece is the result of one read from a connection.
type piece struct {
	data []byte
	err  error
	read time.Time // not earlier than its sending
}

func readPiece(from net.Conn, buf []byte) piece {
	n, err := from.Read(buf)
	return piece{buf[:n], err, time.Now()}
}

// readAhead reads until from fails or done is closed, so that each piece has its time although earlier ones wait.
func (w *Network) readAhead(from net.Conn, done <-chan struct{}) (next func() piece) {
	pieces := make(chan piece, maxAhead)
	w.running.Go(func() {
		buf := make([]byte, pieceBytes)
		for {
			p := readPiece(from, buf)
			p.data = bytes.Clone(p.data)
			select {
			case pieces <- p:
			case <-done:
				return
			}
			if p.err != nil {
				return
			}
		}
	})
	return func() piece { return <-pieces }
}

// allowance is what may pass in a direction that is held.
type allowance struct {
	sentBefore time.Time
	bytes      int
}

// Release lets held traffic pass from one replica to another, if it was sent before the given time. It lets about
// maxBytes pass: the last piece may add up to 32 KiB. It does not wait. The next call of Release or Set for this
// direction cancels what is left of the allowance.
func (w *Network) Release(from, to uint64, sentBefore time.Time, maxBytes int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.released[way{from, to}] = allowance{sentBefore, maxBytes}
	w.wake()
}

// mayPass reports whether p may be forwarded now, and charges it to the allowance. The caller holds mu.
func (w *Network) mayPass(on way, p piece) bool {
	if t := w.ways[on]; t.Frozen || !t.Held {
		return !t.Frozen
	}
	a := w.released[on]
	if a.bytes <= 0 || !p.read.Before(a.sentBefore) {
		return false
	}
	a.bytes -= len(p.data)
	w.released[on] = a
	return true
}

func (w *Network) isHeld(on way) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ways[on].Held
}
