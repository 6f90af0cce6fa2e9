package host

import (
	"context"
	"fmt"
	"path"
	"time"

	"google.golang.org/grpc"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
)

const (
	startTimeoutKey = "consensus/supervision/start_timeout"
	// slowCallFactor leads from StartTimeout to the limit of calls that may recover a log.
	slowCallFactor = 12
)

func (s Supervision) slowCallLimit() time.Duration {
	return max(s.StartTimeout, slowCallFactor*s.StartTimeout, s.LockWait) // the product may overflow
}

// limitCalls ends the calls that a plugin never answers although it passes its health checks.
func limitCalls(limits Supervision) grpc.DialOption {
	return grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		name, limit := path.Base(method), limits.StartTimeout
		if name != "Describe" && name != "ValidateConfig" {
			if _, limited := ctx.Deadline(); limited {
				return invoke(ctx, method, req, reply, conn, opts...)
			}
			limit = limits.slowCallLimit()
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		return callLimit{name, limit, cancel}.await(func() error { return invoke(ctx, method, req, reply, conn, opts...) })
	})
}

// limitSnapshots ends the transfer of a snapshot that the plugin has stalled. The limit applies to each part, because a
// snapshot may have any size.
func limitSnapshots(limit time.Duration) grpc.DialOption {
	return grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
		if method != consensuspb.Consensus_SaveSnapshot_FullMethodName && method != consensuspb.Consensus_FetchSnapshot_FullMethodName {
			return open(ctx, desc, conn, method, opts...)
		}
		ctx, cancel := context.WithCancel(ctx) // the session cancels the parent after each transfer
		s := limitedStream{callLimit: callLimit{path.Base(method), limit, cancel}}
		err := s.await(func() (err error) {
			s.ClientStream, err = open(ctx, desc, conn, method, opts...)
			return err
		})
		return s, err
	})
}

// callLimit cancels a call if one of its waits takes too long.
type callLimit struct {
	name   string
	limit  time.Duration
	cancel context.CancelFunc
}

func (c callLimit) await(wait func() error) error {
	timer := time.AfterFunc(c.limit, c.cancel)
	err := wait()
	if !timer.Stop() { // the call is canceled, even if this wait has just succeeded
		return fmt.Errorf("%w: the plugin did not answer %s within %s; raise %s if it is just slow", consensus.ErrTimeout, c.name, c.limit, startTimeoutKey)
	}
	return err
}

type limitedStream struct {
	grpc.ClientStream
	callLimit
}

// SendMsg implements grpc.ClientStream.
func (s limitedStream) SendMsg(m any) error {
	return s.await(func() error { return s.ClientStream.SendMsg(m) })
}

// RecvMsg implements grpc.ClientStream.
func (s limitedStream) RecvMsg(m any) error {
	return s.await(func() error { return s.ClientStream.RecvMsg(m) })
}
