package interbroker

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// A call is a request between brokers for which Kafka has no API. It travels in an Envelope, which
// only the cluster listener accepts. The request's data holds the arguments as JSON, and the
// response's data holds bulk bytes, if any.
const (
	callNameTag   = 10020 // of the request
	callResultTag = 10021 // of the response: JSON, or the message that goes with an error code
)

// Caller makes calls to other brokers. *Pool implements it.
type Caller interface {
	Call(ctx context.Context, broker int32, lane, name string, args, result any) (bulk []byte, err error)
}

// Call makes the named call on a broker and decodes its answer into result. The error is one of
// Request's, or a *protocol.Error from that broker.
func (p *Pool) Call(ctx context.Context, broker int32, lane, name string, args, result any) (bulk []byte, err error) {
	req, err := SealCall(name, args)
	if err != nil {
		return nil, err
	}
	resp, err := p.Request(ctx, broker, lane, req)
	if err != nil {
		return nil, err
	}
	return OpenCall(resp.(*kmsg.EnvelopeResponse), result) //nolint:errcheck // ParseResponse made it for req
}

// SealCall returns the request that makes a call.
func SealCall(name string, args any) (*kmsg.EnvelopeRequest, error) {
	data, err := json.Marshal(args)
	if err != nil {
		return nil, fmt.Errorf("encode the call %s: %w", name, err)
	}
	req := kmsg.NewPtrEnvelopeRequest()
	req.RequestData = data
	req.UnknownTags.Set(callNameTag, []byte(name))
	return req, nil
}

// OpenCall decodes the response to a call.
func OpenCall(resp *kmsg.EnvelopeResponse, result any) (bulk []byte, err error) {
	answer := tagValue(&resp.UnknownTags, callResultTag)
	if resp.ErrorCode != 0 {
		return nil, protocol.Errorf(protocol.ErrorCode(resp.ErrorCode), "%s", answer)
	}
	if err := json.Unmarshal(answer, result); err != nil {
		return nil, fmt.Errorf("decode the answer to a call: %w", err)
	}
	return resp.ResponseData, nil
}

// Calls are the calls that a broker answers, by name.
type Calls map[string]func(ctx context.Context, args []byte) (result any, bulk []byte, err error)

// Handle adds a call to calls.
func Handle[Args, Result any](calls Calls, name string, f func(context.Context, Args) (Result, error)) {
	HandleBulk(calls, name, func(ctx context.Context, args Args) (Result, []byte, error) {
		result, err := f(ctx, args)
		return result, nil, err
	})
}

// HandleBulk is like Handle, for a call that also returns bulk bytes.
func HandleBulk[Args, Result any](calls Calls, name string, f func(context.Context, Args) (Result, []byte, error)) {
	calls[name] = func(ctx context.Context, data []byte) (any, []byte, error) {
		var args Args
		if err := json.Unmarshal(data, &args); err != nil {
			return nil, nil, protocol.Errorf(protocol.InvalidRequest, "arguments of the call %s: %v", name, err)
		}
		return f(ctx, args)
	}
}

// CallName returns the name of the call in an Envelope, or "" if it holds a client's request.
func CallName(req *kmsg.EnvelopeRequest) string {
	return string(tagValue(&req.UnknownTags, callNameTag))
}

// Answer answers a call. It returns nil if the Envelope holds a client's request instead.
func (c Calls) Answer(ctx context.Context, req *kmsg.EnvelopeRequest) *kmsg.EnvelopeResponse {
	name := tagValue(&req.UnknownTags, callNameTag)
	if name == nil {
		return nil
	}
	resp := kmsg.NewPtrEnvelopeResponse()
	answer, bulk, err := c.answer(ctx, string(name), req.RequestData)
	if err != nil {
		resp.ErrorCode, answer = int16(protocol.CodeOf(err)), []byte(err.Error())
		if message := protocol.MessageOf(err); message != nil {
			answer = []byte(*message)
		}
	}
	resp.ResponseData = bulk
	resp.UnknownTags.Set(callResultTag, answer)
	return resp
}

func (c Calls) answer(ctx context.Context, name string, args []byte) (answer, bulk []byte, err error) {
	f, ok := c[name]
	if !ok {
		return nil, nil, protocol.Errorf(protocol.UnsupportedVersion, "this broker does not know the call %.64q", name)
	}
	result, bulk, err := f(ctx, args)
	if err != nil {
		return nil, nil, err
	}
	answer, err = json.Marshal(result)
	return answer, bulk, err
}

func tagValue(tags *kmsg.Tags, want uint32) (found []byte) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == want {
			found = value
		}
	})
	return found
}
