package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

// explainedError is a cluster or connection error with a readable message.
type explainedError struct {
	text string
	err  error
}

func (e *explainedError) Error() string { return e.text }
func (e *explainedError) Unwrap() error { return e.err }

var errNoController = errors.New("the cluster has no controller right now; try again")

// errorMessages replace those Kafka messages that refer to its internals.
var errorMessages = map[string]string{
	"TOPIC_AUTHORIZATION_FAILED":   "not authorized for the topic; quorate acl explain shows why",
	"GROUP_AUTHORIZATION_FAILED":   "not authorized for the group; quorate acl explain shows why",
	"CLUSTER_AUTHORIZATION_FAILED": "not authorized for the cluster; quorate acl explain shows why",
	"UNKNOWN_TOPIC_OR_PARTITION":   "there is no such topic",
	"GROUP_ID_NOT_FOUND":           "there is no such group",
	"NON_EMPTY_GROUP":              "it has members; stop them first",
	"NOT_ENOUGH_REPLICAS":          "fewer replicas are in sync than min.insync.replicas requires",
}

// explain describes an error and names its code. It prefers the broker's message, then ours, then Kafka's.
func explain(err error, message string) error {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return &explainedError{reason(err), err}
	}
	if message == "" || message == code.Message || message == code.Description {
		message = errorMessages[code.Message]
	}
	if message == "" {
		message = code.Description
	}
	return &explainedError{cli.Printable(strings.TrimRight(message, ".")) + " (" + code.Message + ")", err}
}

// reason returns the part of an error that a user can act on, without the call chain
// or function names.
func reason(err error) string {
	if _, ok := errors.AsType[*kerr.Error](err); ok {
		return explain(err, "").Error()
	}
	if why := tlsReason(err); why != "" {
		return why
	}
	if no, ok := errors.AsType[syscall.Errno](err); ok {
		return no.Error()
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return "no address for " + dns.Name
	}
	if op, ok := errors.AsType[net.Error](err); ok && op.Timeout() || errors.Is(err, context.DeadlineExceeded) {
		return "timed out"
	}
	if _, ok := errors.AsType[*kgo.ErrFirstReadEOF](err); ok {
		return "the connection was closed immediately: is it a Kafka listener, and does it require TLS (--tls)?"
	}
	return err.Error()
}

// failure names what failed and explains why. what may contain names that clients chose.
func failure(what string, err error) error {
	if _, explained := errors.AsType[*explainedError](err); !explained {
		err = explain(err, "")
	}
	return fmt.Errorf("%s: %w", cli.Printable(what), err)
}

// oneLine formats a joined error as one sentence.
func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// noSuchTopic returns the error for commands that do not create topics.
func noSuchTopic(name string) error {
	return &explainedError{fmt.Sprintf("there is no topic %q", name), kerr.UnknownTopicOrPartition}
}

// plural formats a count with its noun: "1 record", "2 records".
func plural[N int | int16 | int32 | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
