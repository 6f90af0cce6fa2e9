package protocol

import (
	"bytes"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLongErrorMessageIsShortened(t *testing.T) {
	long, short := strings.Repeat("é", maxString), strings.Repeat("é", maxString/2)
	for name, encode := range map[string]func(message *string) []byte{
		"kmsg":          func(m *string) []byte { return refusedTopic(4, m) },
		"kmsg flexible": func(m *string) []byte { return refusedTopic(7, m) },
		"data path": func(m *string) []byte {
			var e encoder
			e.nullableString(m)
			return e.dst
		},
	} {
		if got, want := encode(&long), encode(&short); len(got) < len(short) || !bytes.Equal(got, want) {
			t.Errorf("%s: got %d bytes, want the %d of the shortened message", name, len(got), len(want))
		}
	}
}

func refusedTopic(version int16, message *string) []byte {
	return AppendResponse([]byte("earlier"), RequestHeader{CorrelationID: 7}, &kmsg.CreateTopicsResponse{
		Version: version, Topics: []kmsg.CreateTopicsResponseTopic{{Topic: "a"}, {Topic: "b", ErrorMessage: message}},
	})
}

func TestFrameWithLongStringIsNotAppended(t *testing.T) {
	const earlier = "earlier"
	for size, fits := range map[int]bool{maxString: true, maxString + 1: false} {
		s := strings.Repeat("x", size)
		for _, version := range []int16{0, 6} {
			for name, got := range map[string][]byte{
				"request":   AppendRequest([]byte(earlier), RequestHeader{}, &kmsg.JoinGroupRequest{Version: version, Group: s}),
				"client id": AppendRequest([]byte(earlier), RequestHeader{ClientID: &s}, &kmsg.JoinGroupRequest{Version: version}),
				"response":  AppendResponse([]byte(earlier), RequestHeader{}, &kmsg.JoinGroupResponse{Version: version, MemberID: s}),
			} {
				if frame, kept := bytes.CutPrefix(got, []byte(earlier)); !kept || (len(frame) > 0) != fits {
					t.Errorf("%s v%d with a string of %d bytes: got %d bytes", name, version, size, len(got))
				}
			}
		}
	}
}
