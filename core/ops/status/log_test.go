package status

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestFailedAttempts(t *testing.T) {
	for _, tt := range []struct {
		state metadata.Switch
		want  uint64
	}{
		{metadata.Switch{}, 0},
		{metadata.Switch{Generation: 2, Highest: 3, Step: metadata.Prepared}, 0},
		{metadata.Switch{Generation: 2, Highest: 4}, 2},
		{metadata.Switch{Generation: 2, Highest: 5, Step: metadata.HandedOver}, 2},
		{metadata.Switch{Generation: 5, Highest: 5, Step: metadata.Begun}, 0},
	} {
		if got := failedAttempts(tt.state); got != tt.want {
			t.Errorf("%+v: got %d, want %d", tt.state, got, tt.want)
		}
	}
}
