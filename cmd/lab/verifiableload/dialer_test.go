package verifiableload

import (
	"errors"
	"io"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestDialerBacksOffAfterATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, broker := newDialer(), kgo.BrokerMetadata{Host: "127.0.0.1", Port: 1}
		want := func(when string, refused bool) {
			t.Helper()
			// An unknown network makes a real attempt fail with another error, before any socket exists.
			if _, err := d.dial(t.Context(), "unknown", "127.0.0.1:1"); errors.Is(err, syscall.ECONNREFUSED) != refused {
				t.Errorf("%s: got %v, want refused = %t", when, err, refused)
			}
		}
		d.OnBrokerRead(broker, 0, 0, 0, 0, io.EOF)
		want("after a disconnect", false)
		d.OnBrokerRead(broker, 0, 0, 0, 0, os.ErrDeadlineExceeded)
		want("after a timeout", true)
		time.Sleep(reconnectBackoff)
		want("after the backoff", false)
	})
}
