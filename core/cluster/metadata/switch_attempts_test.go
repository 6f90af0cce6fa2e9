package metadata_test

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
		{metadata.Switch{Highest: 3}, 3},
		{metadata.Switch{Generation: 2, Highest: 3, Step: metadata.Prepared}, 0},
		{metadata.Switch{Generation: 2, Highest: 4}, 2},
		{metadata.Switch{Generation: 2, Highest: 5, Step: metadata.HandedOver}, 2},
		{metadata.Switch{Generation: 5, Highest: 5, Step: metadata.Begun}, 0},
		{metadata.Switch{Highest: 1000}, 0},
		{metadata.Switch{Highest: 2002, Step: metadata.Prepared}, 1},
		{metadata.Switch{Generation: 1001, Highest: 1003}, 2},
	} {
		if got := tt.state.FailedAttempts(); got != tt.want {
			t.Errorf("%+v: got %d, want %d", tt.state, got, tt.want)
		}
	}
}
