package faultproxy

import (
	"errors"
	"io"
	"math"
	"net"
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

func wantNothing(t *testing.T, conn net.Conn, when string) {
	t.Helper()
	if err := receive(conn, 100*time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("%s: got %v, want nothing to arrive", when, err)
	}
}

func TestReleasePassesOnlyEarlierBytes(t *testing.T) {
	w := New(nil)
	dialled, served := connected(t, w)
	w.Set(1, 2, Traffic{Held: true})
	send(t, dialled)
	wantNothing(t, served, "before a release")
	send(t, served)
	must.NoError(t, receive(dialled, time.Minute)) // the other direction is open

	for deadline := time.Now().Add(time.Minute); receive(served, 10*time.Millisecond) != nil; {
		if time.Now().After(deadline) {
			t.Fatal("the released byte does not arrive")
		}
		w.Release(1, 2, time.Now(), math.MaxInt)
	}
	send(t, dialled)
	wantNothing(t, served, "after the time of the release")
	w.Heal()
	must.NoError(t, receive(served, time.Minute))
}

func TestReleaseLimitsBytes(t *testing.T) {
	w := New(nil)
	dialled, served := connected(t, w)
	w.Set(1, 2, Traffic{Held: true})
	const sent, allowed = 8 * pieceBytes, 2 * pieceBytes
	_, err := dialled.Write(make([]byte, sent))
	must.NoError(t, err)
	w.Release(1, 2, time.Now().Add(time.Hour), allowed)
	must.NoError(t, served.SetReadDeadline(time.Now().Add(time.Minute)))
	_, err = io.ReadFull(served, make([]byte, allowed))
	must.NoError(t, err)
	must.NoError(t, served.SetReadDeadline(time.Now().Add(100*time.Millisecond)))
	if more, _ := io.Copy(io.Discard, served); more >= pieceBytes {
		t.Errorf("%d bytes passed beyond the allowance", more)
	}
}
