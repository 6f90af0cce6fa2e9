package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// windowWait is how long a plugin may take to open the proposal stream.
const windowWait = 5 * time.Second

// session is one connection to a started backend, with its two permanent streams. It ends
// when either stream does, and its undecided proposals then become unknown.
type session struct {
	rpc      consensuspb.ConsensusClient
	client   *client
	proposer *proposer
	ctx      context.Context // ends with the session
	cancel   context.CancelFunc
	done     chan struct{} // closed when it has ended and is detached
	err      error         // why it ended, unless this side ended it; valid once done is closed
}

// openSession opens the streams over conn and attaches the session to c. ctx
// bounds the opening; the session lasts until end is called or a stream breaks.
func openSession(ctx context.Context, conn grpc.ClientConnInterface, c *client) (*session, error) {
	s := &session{rpc: consensuspb.NewConsensusClient(conn), client: c, done: make(chan struct{})}
	s.ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	proposals, events, err := s.open(ctx)
	if err != nil {
		s.cancel()
		return nil, err
	}
	c.attach(s)
	go s.run(proposals, events)
	return s, nil
}

func (s *session) open(ctx context.Context) (consensuspb.Consensus_ProposeClient, consensuspb.Consensus_WatchEventsClient, error) {
	ctx, cancel := context.WithTimeout(ctx, windowWait)
	defer cancel()
	defer context.AfterFunc(ctx, s.cancel)() // a stream has no deadline of its own until it is open
	proposals, err := s.rpc.Propose(s.ctx)
	if err != nil {
		return nil, nil, callError(ctx, "open the proposal stream", err)
	}
	first, err := proposals.Recv()
	if err != nil {
		return nil, nil, callError(ctx, "open the proposal stream", err)
	}
	if first.GetWindow() == nil {
		return nil, nil, errors.New("open the proposal stream: the first message is not a window")
	}
	events, err := s.rpc.WatchEvents(s.ctx, &consensuspb.WatchEventsRequest{})
	if err != nil {
		return nil, nil, callError(ctx, "watch events", err)
	}
	s.proposer = newProposer(first.GetWindow(), s.client.Describe().Limits, s.client.commits, s.client.groups)
	return proposals, events, nil
}

// run serves the streams until the first of them breaks.
func (s *session) run(proposals consensuspb.Consensus_ProposeClient, events consensuspb.Consensus_WatchEventsClient) {
	broken := make(chan error, 3)
	var wg sync.WaitGroup
	wg.Go(func() { broken <- s.proposer.send(s.ctx, proposals) })
	wg.Go(func() { broken <- s.proposer.receive(proposals) })
	wg.Go(func() { broken <- s.watch(events) })
	if err := <-broken; s.ctx.Err() == nil {
		s.err = err
	}
	s.cancel()
	s.proposer.close()
	wg.Wait()
	s.client.detach(s)
	close(s.done)
}

// end ends the session and waits until it is detached.
func (s *session) end() {
	s.cancel()
	<-s.done
}

func (s *session) watch(events consensuspb.Consensus_WatchEventsClient) error {
	for received := 0; ; received++ {
		e, err := events.Recv()
		if err != nil {
			return streamEnded("WatchEvents", received, err)
		}
		s.client.onEvent(e)
	}
}

// streamEnded says how a plugin ended a stream that should last as long as its process.
func streamEnded(name string, received int, err error) error {
	messages := fmt.Sprintf("%d messages", received)
	if received == 1 {
		messages = "1 message"
	}
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("the plugin ended its %s stream, status OK, after %s", name, messages)
	}
	return fmt.Errorf("the plugin's %s stream broke after %s, status %s: %w", name, messages, status.Code(err), wire.FromStatus(err))
}

func (s *session) saveSnapshot(ctx context.Context, g consensus.GroupID, m consensus.SnapshotMeta, r io.Reader) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // a failing reader must not leave the stream half open
	stream, err := s.rpc.SaveSnapshot(ctx)
	if err != nil {
		return callError(ctx, "save snapshot", err)
	}
	// io.EOF means the plugin has already responded; CloseAndRecv returns the response.
	if err := wire.SendSnapshot(g, m, r, stream.Send); err != nil && !errors.Is(err, io.EOF) {
		return callError(ctx, "save snapshot", err)
	}
	if _, err := stream.CloseAndRecv(); err != nil {
		return callError(ctx, "save snapshot", err)
	}
	return nil
}

func (s *session) snapshot(ctx context.Context, g consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	streamCtx, cancel := context.WithCancel(ctx)
	stream, err := s.rpc.FetchSnapshot(streamCtx, &consensuspb.FetchSnapshotRequest{GroupId: uint64(g)})
	if err != nil {
		cancel()
		return consensus.SnapshotMeta{}, nil, callError(ctx, "fetch snapshot", err)
	}
	r, err := wire.ReceiveSnapshot(func() (*consensuspb.SnapshotPart, error) {
		part, err := stream.Recv()
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, asAway(callError(ctx, "fetch snapshot", err))
		}
		return part, err
	})
	if err != nil {
		cancel()
		return consensus.SnapshotMeta{}, nil, err
	}
	return r.Meta(), &fetchedSnapshot{Reader: r, cancel: cancel}, nil
}

// fetchedSnapshot reads a snapshot from its stream; Close ends the stream.
type fetchedSnapshot struct {
	io.Reader
	cancel context.CancelFunc
}

// Close implements io.Closer.
func (f *fetchedSnapshot) Close() error {
	f.cancel()
	return nil
}
