package host

import (
	"context"
	"fmt"
	"path"
	"time"

	"google.golang.org/grpc"

	"github.com/quorate/quorate/consensus"
)

const (
	startTimeoutKey = "consensus/supervision/start_timeout"
	// slowCallFactor leads from StartTimeout to the limit of calls that may recover a log.
	slowCallFactor = 12
)

// limitCalls ends the calls that a plugin never answers although it passes its health checks.
func limitCalls(limits Supervision) grpc.DialOption {
	return grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		name, limit := path.Base(method), limits.StartTimeout
		if name != "Describe" && name != "ValidateConfig" {
			if _, limited := ctx.Deadline(); limited {
				return invoke(ctx, method, req, reply, conn, opts...)
			}
			limit = max(limit, slowCallFactor*limit, limits.LockWait) // the product may overflow
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		timer := time.AfterFunc(limit, cancel)
		err := invoke(ctx, method, req, reply, conn, opts...)
		if !timer.Stop() && err != nil {
			return fmt.Errorf("%w: the plugin did not answer %s within %s; raise %s if it is just slow", consensus.ErrTimeout, name, limit, startTimeoutKey)
		}
		return err
	})
}
