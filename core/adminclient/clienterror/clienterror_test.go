package clienterror

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

type refusedCall struct{ error }

func (r refusedCall) Unwrap() error       { return r.error }
func (refusedCall) BrokerMessage() string { return "why" }

func TestExplain(t *testing.T) {
	refused := &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	tests := []struct {
		name    string
		err     error
		message string
		want    string
	}{
		{"the broker's message", kerr.TopicAlreadyExists, "Topic 'a' already exists.", "Topic 'a' already exists (TOPIC_ALREADY_EXISTS)"},
		{"our message", kerr.UnknownTopicOrPartition, "", "there is no such topic (UNKNOWN_TOPIC_OR_PARTITION)"},
		{"our message instead of Kafka's", kerr.UnknownTopicOrPartition, kerr.UnknownTopicOrPartition.Description, "there is no such topic (UNKNOWN_TOPIC_OR_PARTITION)"},
		{"Kafka's description", kerr.InvalidPartitions, "", "Number of partitions is below 1 (INVALID_PARTITIONS)"},
		{"a message within the error", WithMessage(kerr.InvalidRequest, "why"), "", "why (INVALID_REQUEST)"},
		{"explained twice", Explain(kerr.InvalidRequest, "why"), "", "why (INVALID_REQUEST)"},
		{"a refused call", refusedCall{kerr.InvalidRequest}, "", "why (INVALID_REQUEST)"},
		{"our advice instead", WithMessage(kerr.NonEmptyGroup, "why"), "", "it has members; stop them first (NON_EMPTY_GROUP)"},
		{"no connection", fmt.Errorf("unable to dial: %w", refused), "", "connection refused"},
		{"no address", &net.DNSError{Name: "nowhere", IsNotFound: true}, "", "no address for nowhere"},
		{"no answer", fmt.Errorf("read: %w", context.DeadlineExceeded), "", "timed out"},
		{"other error", errors.New("odd"), "", "odd"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			err := Explain(tt.err, tt.message)
			if err.Error() != tt.want || !errors.Is(err, tt.err) {
				t.Errorf("got %q, want %q", err, tt.want)
			}
		})
	}
}
