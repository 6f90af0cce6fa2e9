package queue

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/consensus"
)

func TestBudget(t *testing.T) {
	b := NewBudget(consensus.Limits{MaxProposalBytes: 10, MaxInflightProposals: 3, MaxInflightBytes: 15})
	for _, step := range []struct {
		name string
		size int
		want error
	}{
		{"above the proposal limit", 11, consensus.ErrTooLarge},
		{"at the proposal limit", 10, nil},
		{"above the byte limit", 6, consensus.ErrOverloaded},
		{"at the byte limit", 5, nil},
		{"at the count limit", 0, nil},
		{"above the count limit", 0, consensus.ErrOverloaded},
	} {
		if err := b.Acquire(step.size); !errors.Is(err, step.want) {
			t.Errorf("%s: got %v, want %v", step.name, err, step.want)
		}
	}
	b.Release(10)
	if count, bytes := b.InUse(); count != 2 || bytes != 5 {
		t.Errorf("%d proposals of %d bytes in flight, want 2 of 5", count, bytes)
	}
}
