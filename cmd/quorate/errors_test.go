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

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/wal"
)

func TestExitCode(t *testing.T) {
	tests := []struct {
		name    string
		err     error
		code    int
		printed string
	}{
		{"no error", nil, 0, ""},
		{"a failure", errors.New("it broke"), 1, "quorate: it broke\n"},
		{"usage", usagef("no flag %s", "x"), 2, "quorate: no flag x\n"},
		{"usage, wrapped", fmt.Errorf("serve: %w", usagef("no flag")), 2, "quorate: serve: no flag\n"},
		{"printed already", &exitError{exitUsage, nil}, 2, ""},
		{"backend exit code", withExitCode(&host.ExitError{Code: 78, Reason: "bad options"}), 78, "quorate: bad options\n"},
		{"damaged backend storage", withExitCode(&host.ExitError{Code: 74, Reason: "damage in 1.seg", Err: consensus.ErrStorageFailed}), 74, "quorate: damage in 1.seg; if a file is damaged and a majority of the nodes is alive, start with an empty data directory and cluster/join: true; otherwise see quorate consensus recover\n"},
		{"backend failure", withExitCode(fmt.Errorf("run: %w", &host.FailedError{ExitCode: 74, Reason: "the disk failed"})), 74, "quorate: the disk failed\n"},
		{"a broken disk", nodeError(&os.PathError{Op: "write", Path: "x.tmp", Err: syscall.EIO}), 74, "quorate: write x.tmp: input/output error\n"},
		{"a disk that became read-only", nodeError(&os.PathError{Op: "open", Path: "x.tmp", Err: syscall.EROFS}), 74, "quorate: open x.tmp: read-only file system\n"},
		{"a log that has failed", nodeError(fmt.Errorf("append: %w", wal.ErrFailed)), 74, "quorate: append: log has failed\n"},
		{"a log that fails on a damaged file", nodeError(fmt.Errorf("%w: compact: %w", wal.ErrFailed, wal.ErrDamaged)), 78, "quorate: log has failed: compact: damaged file\n"},
		{"files of a newer version", nodeError(fmt.Errorf("open: %w", &wal.VersionError{File: "x", Version: 2, Newest: 1})), 78, "quorate: open: x has format version 2, and this version of quorate reads up to version 1: start this node with the newer version of quorate that wrote it\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var printed strings.Builder
			if code := exitCode(tt.err, &printed); code != tt.code || printed.String() != tt.printed {
				t.Errorf("got %d and %q, want %d and %q", code, printed.String(), tt.code, tt.printed)
			}
		})
	}
}

func TestQuietly(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	if err := quietly(ctx, os.ErrClosed); !errors.Is(err, os.ErrClosed) {
		t.Errorf("got %v, want os.ErrClosed", err)
	}
	interrupt()
	var printed strings.Builder
	if code := exitCode(quietly(ctx, os.ErrClosed), &printed); code != exitInterrupted || printed.Len() > 0 {
		t.Errorf("interrupted: got exit code %d and output %q, want 130 and none", code, printed.String())
	}
	if err := quietly(ctx, nil); err != nil {
		t.Errorf("done before the interruption: got %v, want nil", err)
	}
}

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
