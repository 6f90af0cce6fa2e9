package benchload

import (
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"sync"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// maxErrorKinds bounds the number of distinct error kinds.
const maxErrorKinds = 50

// failures counts errors by kind.
type failures struct {
	mu    sync.Mutex
	kinds map[string]int64
	// reasons has the brokers' first message for each kind.
	reasons map[string]string
}

func (f *failures) add(err error, n int64) {
	kind := kindOf(err)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.kinds == nil {
		f.kinds, f.reasons = map[string]int64{}, map[string]string{}
	}
	if _, known := f.kinds[kind]; !known && len(f.kinds) >= maxErrorKinds {
		kind = "others"
	}
	f.kinds[kind] += n
	if refusal, ok := errors.AsType[*kadm.ErrAndMessage](err); ok && f.reasons[kind] == "" {
		f.reasons[kind] = refusal.ErrMessage
	}
}

func (f *failures) firstReasons() map[string]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.reasons)
}

func (f *failures) count() map[string]int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.kinds)
}

// kindOf returns Kafka's name for an error, or the kind of connection failure.
func kindOf(err error) string {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Message
	}
	if no, ok := errors.AsType[syscall.Errno](err); ok {
		return no.Error()
	}
	if op, ok := errors.AsType[net.Error](err); ok && op.Timeout() || errors.Is(err, context.DeadlineExceeded) {
		return "no answer in time"
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) {
		return "connection closed"
	}
	return err.Error()
}

// isRetriable reports whether an error is transient: Kafka marks it retriable, or the broker did not
// answer.
func isRetriable(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Retriable
	}
	return !errors.Is(err, context.Canceled)
}
