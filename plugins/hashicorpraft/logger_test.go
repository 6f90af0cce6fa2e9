package hashicorpraft

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
)

func TestClosingAConnectionIsNoError(t *testing.T) {
	for cause, logged := range map[error]bool{net.ErrClosed: false, io.ErrUnexpectedEOF: true} {
		var out strings.Builder
		logger{to: slog.New(slog.NewTextHandler(&out, nil))}.Error("failed to decode incoming command", "error", &net.OpError{Op: "read", Err: cause})
		if (out.Len() > 0) != logged {
			t.Errorf("%v: the log has %q", cause, out.String())
		}
	}
}
