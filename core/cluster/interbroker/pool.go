package interbroker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// The lanes. More may be added; each costs a connection per broker.
const (
	LaneFetch   = "fetch"   // follower fetches, which wait at the leader
	LaneControl = "control" // registration and heartbeats, which must never wait behind anything
	LaneForward = "forward" // client requests on their way to the controller
	LaneTxn     = "txn"     // requests to transaction coordinators, which producers wait for
	LaneMarkers = "markers" // transaction markers, which wait for replication
)

// ErrUnreachable means that the request was certainly not sent, so it had no effect.
var ErrUnreachable = errors.New("broker is unreachable")

// ErrUncertain means that the request was sent, in part or whole, and no response
// came: it may or may not have taken effect.
var ErrUncertain = errors.New("no answer from broker")

// Pool holds the connections to the other brokers.
type Pool struct {
	cfg     Config
	resolve func(id int32) []string
	log     *slog.Logger

	// ctx ends when the pool is closed; it bounds the dials, which outlive the
	// request that caused them.
	ctx    context.Context // the lifetime of the pool itself
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu        sync.Mutex
	lanes     map[laneKey]*lane
	distances map[int32]*distance
	closed    bool
}

type laneKey struct {
	broker int32
	name   string
}

// New returns a pool that dials the host:port addresses from resolve and uses the first that
// answers. resolve returns no addresses for an unknown broker. New dials nothing yet. Zero
// fields of cfg take their default.
func New(cfg Config, resolve func(id int32) []string, log *slog.Logger) *Pool {
	ctx, cancel := context.WithCancel(context.Background())
	return &Pool{
		cfg:       cfg.withDefaults(),
		resolve:   resolve,
		log:       log.With("component", "interbroker"),
		ctx:       ctx,
		cancel:    cancel,
		lanes:     make(map[laneKey]*lane),
		distances: make(map[int32]*distance),
	}
}

// Request sends req to a broker and returns its response.
//
// Request sets req to its pinned version. req must not be changed until Request
// returns. The error is ErrUnreachable if the request was certainly never sent, and
// ErrUncertain if it may have taken effect. This holds even if ctx ended meanwhile,
// in which case the error also wraps the context's error.
func (p *Pool) Request(ctx context.Context, broker int32, lane string, req kmsg.Request) (kmsg.Response, error) {
	resp, _, err := p.request(ctx, broker, lane, req, nil)
	return resp, err
}

// Fetch is like Request, but for a Fetch. The response, which may be large, is read into buffer if
// it fits, and into new memory otherwise. The response's records alias the returned buffer, which
// may be passed to the next Fetch once they are no longer needed. The call takes ownership of
// buffer and does not give it back on failure.
func (p *Pool) Fetch(ctx context.Context, broker int32, lane string, req *kmsg.FetchRequest, buffer []byte) (*kmsg.FetchResponse, []byte, error) {
	return asFetch(p.request(ctx, broker, lane, req, buffer))
}

// A StartedFetch waits for the results of Fetch. It may be called once.
type StartedFetch func(context.Context) (*kmsg.FetchResponse, []byte, error)

// StartFetch is like Fetch, but returns once the request has its place in the lane.
func (p *Pool) StartFetch(ctx context.Context, broker int32, lane string, req *kmsg.FetchRequest, buffer []byte) (StartedFetch, error) {
	l, err := p.lane(broker, lane)
	if err = errors.Join(err, pin(req)); err != nil {
		return nil, err
	}
	c, err := l.connection(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	k, err := c.enqueue(ctx, req, buffer)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (*kmsg.FetchResponse, []byte, error) {
		frame, err := c.await(ctx, k)
		return asFetch(parseResponse(broker, req, frame, err))
	}, nil
}

func asFetch(resp kmsg.Response, frame []byte, err error) (*kmsg.FetchResponse, []byte, error) {
	if err != nil {
		return nil, nil, err
	}
	return resp.(*kmsg.FetchResponse), frame, nil //nolint:errcheck // ParseResponse made it for req
}

func (p *Pool) request(ctx context.Context, broker int32, lane string, req kmsg.Request, buffer []byte) (kmsg.Response, []byte, error) {
	if err := pin(req); err != nil {
		return nil, nil, err
	}
	l, err := p.lane(broker, lane)
	if err != nil {
		return nil, nil, err
	}
	began := time.Now()
	frame, err := l.roundTrip(ctx, req, buffer)
	if err == nil && measures(req) {
		p.distanceTo(broker).add(time.Since(began), time.Now())
	}
	return parseResponse(broker, req, frame, err)
}

// parseResponse takes the result of a round trip.
func parseResponse(broker int32, req kmsg.Request, frame []byte, err error) (kmsg.Response, []byte, error) {
	if err != nil {
		return nil, nil, fmt.Errorf("%s to broker %d: %w", kmsg.NameForKey(req.Key()), broker, err)
	}
	resp, err := protocol.ParseResponse(frame, req)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: broker %d: %w", ErrUncertain, broker, err)
	}
	return resp, frame, nil
}

// Connect opens a connection to a broker's cluster listener that belongs to no lane. The caller must close it.
func (p *Pool) Connect(ctx context.Context, broker int32) (socket net.Conn, err error) {
	err = errNoAddress
	for _, address := range p.resolve(broker) {
		if socket, err = p.dial(ctx, address); err == nil {
			break
		}
	}
	return socket, err
}

// lane returns the lane to a broker, creating it on demand. Lanes are never removed, because there
// is at most one per broker and lane name.
func (p *Pool) lane(broker int32, name string) (*lane, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, fmt.Errorf("%w: the pool is closed", ErrUnreachable)
	}
	key := laneKey{broker, name}
	l := p.lanes[key]
	if l == nil {
		l = &lane{pool: p, broker: broker, name: name, log: p.log.With("broker", broker, "lane", name)}
		p.lanes[key] = l
	}
	return l, nil
}

// start runs f in a goroutine that Close waits for, unless the pool is closed.
func (p *Pool) start(f func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return false
	}
	p.wg.Go(f)
	return true
}

// Close closes every connection and waits for the pool's goroutines. Pending
// requests fail with ErrUncertain, later ones with ErrUnreachable.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	lanes := p.lanes
	p.lanes = nil
	p.mu.Unlock()

	p.cancel()
	for _, l := range lanes {
		l.hangUp()
	}
	p.wg.Wait()
}
