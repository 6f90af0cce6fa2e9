package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
)

// Embedded is like a [Host], but its backend runs in this process, and is never restarted.
type Embedded struct {
	*client
	since time.Time
	stop  func()
}

// Embed is like [Launch], but starts b in this process. Of spec, it uses Label, Start, Groups and GroupsDir. After a
// successful Embed the caller must call Run, which stops the backend.
func Embed(ctx context.Context, b consensus.Backend, spec Spec, log *slog.Logger) (*Embedded, error) {
	return startEmbedded(ctx, b, spec, log.With("plugin", spec.Label))
}

// Run waits until ctx ends, and stops the backend.
func (p *Embedded) Run(ctx context.Context) error {
	<-ctx.Done()
	p.stop()
	return nil
}

// Health implements consensus.Client.
func (p *Embedded) Health() consensus.Health {
	state := StateRunning
	if _, err := p.current(); err != nil {
		state = StateStopped
	}
	return consensus.Health{State: state, Since: p.since}
}

// InProcess starts b in this process and returns a client for it: the SDK's server and the host's client, over an
// in-memory connection. stop stops the backend and must be called; it may be called more than once. dial holds extra
// connection options. The client also has the methods Enqueue, OpenGroup, DestroyGroup and Groups of a [Host].
func InProcess(ctx context.Context, b consensus.Backend, start consensus.StartConfig, groups []consensus.GroupSpec, dial ...grpc.DialOption) (consensus.Client, func(), error) {
	p, err := startEmbedded(ctx, b, Spec{Start: start, Groups: groups}, slog.Default(), dial...)
	if err != nil {
		return nil, nil, err
	}
	return p, p.stop, nil
}

func startEmbedded(ctx context.Context, b consensus.Backend, spec Spec, log *slog.Logger, dial ...grpc.DialOption) (*Embedded, error) {
	s := sdk.NewServer(b, sdk.WithLogger(log))
	g := grpc.NewServer(s.Options()...)
	s.Register(g)
	lis := bufconn.Listen(1 << 20)
	var serving sync.WaitGroup
	serving.Go(func() { _ = g.Serve(lis) }) // returns on g.Stop, with no other error to report
	stopServer := func() {
		g.Stop()
		serving.Wait()
	}
	conn, err := grpc.NewClient("passthrough:in-process", append([]grpc.DialOption{
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32), grpc.MaxCallSendMsgSize(math.MaxInt32)), // as go-plugin does
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return lis.DialContext(ctx) }),
	}, dial...)...)
	if err != nil {
		stopServer()
		return nil, fmt.Errorf("connect to the backend: %w", err)
	}
	c := newClient(spec.Groups, catalog(spec.GroupsDir), log.With("component", "consensus"))
	session, err := c.bringUp(ctx, conn, spec.Start, spec.Groups, storePolicy{})
	if err != nil {
		shutErr := s.Shutdown(context.WithoutCancel(ctx), false)
		connErr := conn.Close()
		stopServer()
		return nil, errors.Join(err, shutErr, connErr)
	}
	repairing, stopRepair := context.WithCancel(context.WithoutCancel(ctx))
	serving.Go(func() {
		if why := newRepair(conn, c, DefaultSupervision(), c.log).run(repairing); why != "" {
			c.fail(errors.New(why)) // there is no process to restart
			session.cancel()
		}
	})
	var once sync.Once
	stop := func() {
		once.Do(func() {
			stopRepair()
			c.fail(consensus.ErrShuttingDown)
			session.end()
			if err := s.Shutdown(context.WithoutCancel(ctx), false); err != nil {
				c.log.Warn("the backend did not stop cleanly", "error", err)
			}
			_ = conn.Close() // an in-memory connection has nothing to flush
			stopServer()
		})
	}
	return &Embedded{client: c, since: time.Now(), stop: stop}, nil
}
