package sdk

import (
	"errors"
	"fmt"
	"testing"

	"github.com/quorate/quorate/consensus"
)

func TestStartExitCode(t *testing.T) {
	for _, tt := range []struct {
		err  error
		want int
	}{
		{errors.New("temporary"), consensus.ExitOK},
		{consensus.ErrDataDirLocked, consensus.ExitLocked},
		{consensus.ErrInvalidArgument, consensus.ExitConfig},
		{fmt.Errorf("open the log: %w", consensus.ErrStorageFailed), consensus.ExitStorage},
		{fmt.Errorf("%w: open the log: %w", consensus.ErrStorageFailed, consensus.ErrDataIncompatible), consensus.ExitConfig},
	} {
		if got := startExitCode(tt.err); got != tt.want {
			t.Errorf("%v: got %d, want %d", tt.err, got, tt.want)
		}
	}
}
