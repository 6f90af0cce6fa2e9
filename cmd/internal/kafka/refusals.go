package kafka

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// Refusals keeps the brokers' reasons for refusing records. The client library passes on only the error code, so they
// are read from its connections.
type Refusals struct {
	mu     sync.Mutex
	latest map[int16]string // by error code
}

// NewProducer is like NewClient, and also returns the reasons for which the client's records are refused.
func (c *Connection) NewProducer(opts ...kgo.Opt) (*kgo.Client, *Refusals, error) {
	refusals := &Refusals{latest: map[int16]string{}}
	client, err := c.newClient(refusals, opts)
	return client, refusals, err
}

// WithReason adds the broker's reason to the error of a record.
func (r *Refusals) WithReason(err error) error {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return clienterror.WithMessage(err, r.latest[code.Code])
}

func (r *Refusals) dialer(timeout time.Duration, secure *tls.Config) kgo.Opt {
	plain := &net.Dialer{Timeout: timeout}
	dial := plain.DialContext
	if secure != nil {
		dial = (&tls.Dialer{NetDialer: plain, Config: secure}).DialContext
	}
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &producerConn{Conn: conn, refusals: r, others: map[uint32]bool{}}, nil
	})
}

// note keeps the messages in a response to Produce, which begins after its correlation id.
func (r *Refusals) note(version int16, response []byte) {
	resp, reader := kmsg.ProduceResponse{Version: version}, kbin.Reader{Src: response}
	if resp.IsFlexible() {
		kmsg.SkipTags(&reader)
	}
	if resp.ReadFrom(reader.Src) != nil {
		return // the client reads the same bytes, and reports that
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorMessage != nil {
				r.latest[p.ErrorCode] = *p.ErrorMessage
			}
		}
	}
}

// The positions of the fields that begin a request and a response, after the size of the frame.
const (
	sizeEnd                   = 4
	keyEnd, versionEnd, idEnd = 6, 8, 12
	responseIDEnd             = 8
)

// producerConn passes the responses to Produce on to Refusals. It relies on the client writing each request in one call.
type producerConn struct {
	net.Conn
	refusals *Refusals

	mu      sync.Mutex
	version int16 // of Produce
	// others has the correlation ids of the other open requests. Unlike Produce, each of them gets a response.
	others  map[uint32]bool
	partial []byte // the beginning of the next response
}

func (c *producerConn) Write(request []byte) (int, error) {
	if len(request) >= idEnd {
		c.mu.Lock()
		if kmsg.Key(binary.BigEndian.Uint16(request[sizeEnd:])) == kmsg.Produce {
			c.version = int16(binary.BigEndian.Uint16(request[keyEnd:]))
		} else {
			c.others[binary.BigEndian.Uint32(request[versionEnd:])] = true
		}
		c.mu.Unlock()
	}
	return c.Conn.Write(request)
}

func (c *producerConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.partial = append(c.partial, p[:n]...)
	for len(c.partial) >= responseIDEnd {
		end := max(responseIDEnd, sizeEnd+int64(binary.BigEndian.Uint32(c.partial)))
		if int64(len(c.partial)) < end {
			break
		}
		id := binary.BigEndian.Uint32(c.partial[sizeEnd:])
		if !c.others[id] {
			c.refusals.note(c.version, c.partial[responseIDEnd:end])
		}
		delete(c.others, id)
		c.partial = c.partial[end:]
	}
	return n, err
}
