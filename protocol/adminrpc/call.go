// Package adminrpc defines the calls that operators make to one broker, beyond Kafka's APIs, and their messages: reports on
// disk space, damage and tiering, and the commands that deal with them. Brokers and the operator's client both import it.
//
// A [Call] travels in a tagged field of DescribeLogDirs, so it reaches one chosen broker with the client's own login.
// It needs at least the permission to describe the cluster.
package adminrpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The tagged fields of DescribeLogDirs. Brokers that do not know them ignore them.
const (
	nameTag = 10102 // of the request
	bodyTag = 10103 // JSON, or in a response the message that goes with an error code
)

// ErrUnsupported is returned when a broker does not know a call, as Kafka's do not.
var ErrUnsupported = errors.New("the broker does not offer this operation, which needs a current version of quorate")

// Call names an operation on one broker's storage, and gives it types.
type Call[Req, Resp any] string

// Do performs the call. A refusal matches the error of package kerr for its code.
func (c Call[Req, Resp]) Do(ctx context.Context, broker kmsg.Requestor, args Req) (result Resp, err error) {
	body, err := json.Marshal(args)
	if err != nil {
		return result, err
	}
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Topics = []kmsg.DescribeLogDirsRequestTopic{} // nil would make Kafka list every replica
	req.UnknownTags.Set(nameTag, []byte(c))
	req.UnknownTags.Set(bodyTag, body)
	resp, err := req.RequestWith(ctx, broker)
	if LacksAPI(err) { // not every Kafka-compatible broker has DescribeLogDirs
		return result, ErrUnsupported
	}
	if err != nil {
		return result, err
	}
	body, refused := tagged(&resp.UnknownTags, bodyTag), kerr.ErrorForCode(resp.ErrorCode)
	switch {
	case refused != nil && len(body) > 0:
		return result, &Refusal{Code: refused, Message: string(body)}
	case refused != nil:
		return result, refused
	case len(body) == 0:
		return result, ErrUnsupported
	}
	if err := json.Unmarshal(body, &result); err != nil {
		return result, fmt.Errorf("decode the result of %s: %w", string(c), err)
	}
	return result, nil
}

// Refusal is a broker's reason for not performing a call.
type Refusal struct {
	Code    error // of package kerr
	Message string
}

func (r *Refusal) Error() string { return r.Message }
func (r *Refusal) Unwrap() error { return r.Code }

// BrokerMessage lets package clienterror find the message.
func (r *Refusal) BrokerMessage() string { return r.Message }

// Requested returns the call in req and its arguments as JSON. The name is empty for Kafka's plain request.
func Requested(req *kmsg.DescribeLogDirsRequest) (name string, args []byte) {
	return string(tagged(&req.UnknownTags, nameTag)), tagged(&req.UnknownTags, bodyTag)
}

// Response returns the answer to a call: its result as JSON, or an error code with a message.
func Response(code int16, body []byte) *kmsg.DescribeLogDirsResponse {
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	resp.ErrorCode = code
	resp.UnknownTags.Set(bodyTag, body)
	return resp
}

func tagged(tags *kmsg.Tags, want uint32) (value []byte) {
	tags.Each(func(tag uint32, v []byte) {
		if tag == want {
			value = v
		}
	})
	return value
}

// LacksAPI reports whether the client did not send a request because the broker does not offer it.
// The client does not export that error.
func LacksAPI(err error) bool {
	return err != nil && strings.Contains(err.Error(), "broker is too old")
}
