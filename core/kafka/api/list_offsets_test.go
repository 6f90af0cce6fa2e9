package api

import (
	"testing"

	"github.com/quorate/quorate/protocol"
)

// Older clients treat OFFSET_NOT_AVAILABLE as fatal, so they get an error that they retry.
func TestListOffsetsCode(t *testing.T) {
	for _, tt := range []struct {
		code, want protocol.ErrorCode
		version    int16
	}{
		{protocol.OffsetNotAvailable, protocol.LeaderNotAvailable, 4},
		{protocol.OffsetNotAvailable, protocol.OffsetNotAvailable, 5},
		{protocol.NotLeaderOrFollower, protocol.NotLeaderOrFollower, 4},
		{protocol.None, protocol.None, 1},
	} {
		if got := protocol.ErrorCode(listOffsetsCode(int16(tt.code), tt.version)); got != tt.want {
			t.Errorf("%v in v%d: got %v, want %v", tt.code, tt.version, got, tt.want)
		}
	}
}
