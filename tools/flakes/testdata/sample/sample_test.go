package sample

import (
	"testing"
	"time"
)

func started() <-chan struct{} {
	done := make(chan struct{})
	go close(done)
	return done
}

// TestSleeps is flaky on purpose: it sleeps instead of waiting for the goroutine.
func TestSleeps(t *testing.T) {
	done := started()
	time.Sleep(10 * time.Millisecond)
	select {
	case <-done:
	default:
		t.Error("the goroutine has not run")
	}
}

func TestWaits(*testing.T) { <-started() }
