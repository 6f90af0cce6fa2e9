package server

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// takeProduce hands a request to the handler while it is still arriving. At most one partition's
// records are in memory at a time.
func (c *conn) takeProduce(ctx context.Context, x *exchange, version int16, size int) error {
	header, left, err := protocol.StreamHeader(c.in, protocol.KeyProduce, version, size)
	if err != nil {
		return err
	}
	if err := c.allow(ctx, size); err != nil {
		return err
	}
	req, err := protocol.StreamProduce(version, c.in, left, &arriving{ctx, c, &x.reserved, size})
	if err != nil {
		return err
	}
	x.header = header
	c.begin(ctx, x, &Request{Produce: req, FirstProduce: !c.produced}, size)
	c.produced = true
	err = req.Finish()
	x.reserved.releaseRecords()
	return err
}

// takeFetch decodes a request as it arrives.
func (c *conn) takeFetch(ctx context.Context, x *exchange, version int16, size int) error {
	header, left, err := protocol.StreamHeader(c.in, protocol.KeyFetch, version, size)
	if err != nil {
		return err
	}
	if size > reserveFirst {
		if err := c.reserveArriving(ctx, x, int64(protocol.FetchWeight(left)), left); err != nil {
			return err
		}
	}
	req, err := protocol.StreamFetch(version, c.in, left)
	if err != nil {
		return err
	}
	if err := x.reserved.settle(ctx, int64(req.Memory())); err != nil {
		return err
	}
	x.header = header
	c.begin(ctx, x, &Request{Fetch: req}, size)
	return nil
}

// takeOther reads a whole request and lets kmsg decode it.
func (c *conn) takeOther(ctx context.Context, x *exchange, version int16, size int) error {
	if size > reserveFirst {
		weight := protocol.RequestWeight(x.header.Key, size)
		if size > hugeRequest {
			weight = int64(size)
		}
		if err := c.reserveArriving(ctx, x, weight, size); err != nil {
			return err
		}
	}
	frame, err := protocol.ReadRequestRest(c.steady(ctx, size), x.header.Key, version, size)
	if err != nil {
		return err
	}
	header, body, err := protocol.ParseHeader(frame)
	if err != nil {
		return err
	}
	x.header = header
	req := &Request{Unsupported: x.unsupported, Body: &kmsg.ApiVersionsRequest{}}
	if size <= reserveFirst {
		if err := x.reserved.take(ctx, protocol.RequestWeight(header.Key, size)); err != nil {
			return err
		}
	}
	if err := c.complete(ctx, x, req, body, size); err != nil {
		return err
	}
	c.begin(ctx, x, req, size)
	return nil
}

// complete decodes a fully read request and adjusts its reservation to its actual weight.
func (c *conn) complete(ctx context.Context, x *exchange, req *Request, body []byte, size int) (err error) {
	if size > hugeRequest {
		return c.decodeHuge(ctx, x, req, body, size)
	}
	memory := 0
	if !x.unsupported {
		if req.Body, memory, err = c.decode(x.header, body); err != nil {
			return err
		}
	}
	return x.reserved.settle(ctx, int64(memory+size))
}

// decodeHuge decodes a request that has reserved only its frame.
func (c *conn) decodeHuge(ctx context.Context, x *exchange, req *Request, body []byte, size int) (err error) {
	if err := x.reserved.takeDecoded(ctx, protocol.RequestWeight(x.header.Key, size)-int64(size)); err != nil {
		return err
	}
	var memory int
	if req.Body, memory, err = c.decode(x.header, body); err != nil {
		return err
	}
	x.reserved.shrinkDecoded(int64(memory))
	switch req.Body.(type) {
	case *kmsg.JoinGroupRequest, *kmsg.SyncGroupRequest:
		ctx, cancel := context.WithTimeout(ctx, c.server.cfg.ReadTimeout) // other huge requests wait meanwhile
		defer cancel()
		if err := x.reserved.moveToMembers(ctx, int64(size+memory)); err != nil {
			return fmt.Errorf("too many large %s requests are waiting for their groups: %w", kmsg.NameForKey(x.header.Key), err)
		}
	}
	return nil
}

// decode decodes a fully read request. Large client requests, which can be slow to decode, leave
// one CPU free for other work.
func (c *conn) decode(header protocol.RequestHeader, body []byte) (kmsg.Request, int, error) {
	if len(body) > reserveFirst && c.kind == Client {
		defer protocol.EnterSlowLane()()
	}
	return protocol.ParseRequestSize(header, body)
}
