package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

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
		{"no connection", fmt.Errorf("unable to dial: %w", refused), "", "connection refused"},
		{"no address", &net.DNSError{Name: "nowhere", IsNotFound: true}, "", "no address for nowhere"},
		{"no answer", fmt.Errorf("read: %w", context.DeadlineExceeded), "", "timed out"},
		{"other error", errors.New("odd"), "", "odd"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			err := explain(tt.err, tt.message)
			if err.Error() != tt.want || !errors.Is(err, tt.err) {
				t.Errorf("got %q, want %q", err, tt.want)
			}
		})
	}
}

func TestConnectionCheck(t *testing.T) {
	tests := []struct {
		c    connection
		want string
	}{
		{connection{bootstrap: []string{"a:9092", "b", "[::1]:9092", "::1"}, timeout: 1}, ""},
		{connection{bootstrap: []string{"a:9092 ", ""}, timeout: 1}, ""},
		{connection{bootstrap: []string{"", " "}, timeout: 1}, "--bootstrap is empty"},
		{connection{bootstrap: []string{"a:9092"}}, "--timeout is 0s"},
		{connection{bootstrap: []string{"a:nine"}, timeout: 1}, "--bootstrap a:nine has no port"},
		{connection{bootstrap: []string{"a:1", "b:0"}, timeout: 1}, "--bootstrap b:0 has no port"},
		{connection{bootstrap: []string{"a:65536"}, timeout: 1}, "--bootstrap a:65536 has no port"},
	}
	for _, tt := range tests {
		err := tt.c.check()
		if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.HasPrefix(err.Error(), tt.want)) {
			t.Errorf("%v: got %v, want %q", tt.c, err, tt.want)
		}
	}
}

func TestPlural(t *testing.T) {
	for n, want := range []string{"0 records", "1 record", "2 records"} {
		if got := plural(n, "record"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
