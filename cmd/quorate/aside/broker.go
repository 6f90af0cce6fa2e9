package aside

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// The client library accepts only these limits for the time that a broker takes to answer.
const (
	minPatience = time.Second
	maxPatience = 15 * time.Minute
)

// broker is a running node. The timeout applies to each request, because an entry may have any size.
type broker struct {
	kmsg.Requestor
	timeout time.Duration
}

func call[Req, Resp any](ctx context.Context, b broker, c adminrpc.Call[Req, Resp], req Req) (Resp, error) {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	resp, err := c.Do(ctx, b, req)
	if refusal, ok := errors.AsType[*adminrpc.Refusal](err); ok {
		return resp, clienterror.New(refusal.Message, err)
	}
	return resp, err
}

func (b broker) list(ctx context.Context) (all []adminrpc.Aside, err error) {
	for after := ""; ; after = all[len(all)-1].Name {
		next, err := call(ctx, b, adminrpc.ListAside, after)
		if err != nil || len(next) == 0 {
			return all, err
		}
		all = append(all, next...)
	}
}

func (b broker) read(ctx context.Context, _ adminrpc.Aside, at adminrpc.Cursor) (adminrpc.Page, error) {
	return call(ctx, b, adminrpc.ReadAside, at)
}

func (b broker) remove(ctx context.Context, name string) error {
	_, err := call(ctx, b, adminrpc.RemoveAside, name)
	return err
}
