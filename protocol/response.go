package protocol

import (
	"encoding/binary"
	"fmt"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Response is the response to a request: one of kmsg's types, a ProduceResponse, a FetchResponse or a
// ShareFetchResponse.
type Response interface {
	Key() int16
	SetVersion(version int16)
	IsFlexible() bool
}

// WholeResponse is a response that is encoded in one piece, which is every response except those with records.
type WholeResponse interface {
	Response
	// AppendTo appends the response without its header. It returns nil if a field is too long.
	AppendTo(dst []byte) []byte
}

// AppendResponse appends a length-prefixed response at the version that is set in
// resp. That is the request's version, except for an ApiVersions request of an
// unknown version. The header of ApiVersions never has tagged fields, so that a
// client that knows nothing yet can read it (KIP-511).
//
// A string has at most 32767 bytes. Longer error messages are shortened, in resp too. If
// another field is too long, nothing is appended.
func AppendResponse(dst []byte, h RequestHeader, resp WholeResponse) []byte {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	dst = binary.BigEndian.AppendUint32(dst, uint32(h.CorrelationID))
	if flexibleResponseHeader(resp) {
		dst = append(dst, 0) // no tags
	}
	frame := resp.AppendTo(dst)
	if frame == nil {
		shortenMessages(reflect.ValueOf(resp))
		frame = resp.AppendTo(dst)
	}
	if frame == nil {
		return dst[:start]
	}
	return setLength(frame, start)
}

func flexibleResponseHeader(resp Response) bool {
	return resp.IsFlexible() && resp.Key() != KeyAPIVersions
}

// CorrelationID returns the correlation id that a response frame begins with.
func CorrelationID(frame []byte) (int32, error) {
	c := cursor{src: frame}
	id := c.int32()
	if c.bad {
		return 0, fmt.Errorf("%w: response of %d bytes is too short", ErrMalformed, len(frame))
	}
	return id, nil
}

// ParseResponse decodes the response frame that answers req. Byte fields share the frame's memory. It is meant for
// responses from brokers in this cluster: counts are checked as kmsg does, not as ParseRequest does.
func ParseResponse(frame []byte, req kmsg.Request) (kmsg.Response, error) {
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	c := cursor{src: frame}
	c.skip(4)
	if flexibleResponseHeader(resp) {
		c.skipTags()
	}
	if c.bad {
		return nil, fmt.Errorf("%w: header of a %s response ends early", ErrMalformed, kmsg.NameForKey(req.Key()))
	}
	if err := decode(resp, c.src); err != nil {
		return nil, fmt.Errorf("%w: %s response v%d: %w", ErrMalformed, kmsg.NameForKey(req.Key()), req.GetVersion(), err)
	}
	return resp, nil
}
