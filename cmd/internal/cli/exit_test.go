package cli

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
)

func TestQuietly(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	if err := Quietly(ctx, os.ErrClosed); !errors.Is(err, os.ErrClosed) {
		t.Errorf("got %v, want os.ErrClosed", err)
	}
	interrupt()
	var printed strings.Builder
	if code := ExitCode(Quietly(ctx, os.ErrClosed), &printed); code != ExitInterrupted || printed.Len() > 0 {
		t.Errorf("interrupted: got exit code %d and output %q, want 130 and none", code, printed.String())
	}
	if err := Quietly(ctx, nil); err != nil {
		t.Errorf("done before the interruption: got %v, want nil", err)
	}
}
