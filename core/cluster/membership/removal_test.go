package membership

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/core/cluster/observer"
)

func TestCheckGeneration(t *testing.T) {
	type logs = []observer.Generation
	a0, b0 := observer.Generation{Backend: "a"}, observer.Generation{Backend: "b"}
	b1, a2 := observer.Generation{Number: 1, Backend: "b"}, observer.Generation{Number: 2, Backend: "a"}
	tests := []struct {
		name    string
		cluster observer.Generation
		own     logs
		want    error
	}{
		{"the same", b1, logs{b1}, nil},
		{"down during the hand-over", b1, logs{a0, b1}, nil},
		{"a peer still shows the previous log", a0, logs{b1, a0}, nil},
		{"a copy from before two switches", a2, logs{a0}, ErrRetired},
		{"a copy from an attempt that was given up", a2, logs{a0, b1}, ErrRetired},
		{"missed a restore", b0, logs{a0}, ErrMissedRestore},
		{"missed a restore after a switch", a0, logs{a2}, ErrMissedRestore},
	}
	for _, tt := range tests {
		if err := checkGeneration(tt.cluster, tt.own); !errors.Is(err, tt.want) || Excluded(err) != (tt.want != nil) {
			t.Errorf("%s: got %v, want %v", tt.name, err, tt.want)
		}
	}
}
