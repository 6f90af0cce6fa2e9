// Package clienterror turns the errors of a Kafka client into sentences for an operator, and classifies them. The
// original error stays in the chain.
//
// A sentence has one line. It may contain names that clients chose, so the caller escapes it for its medium.
package clienterror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// explainedError is a cluster or connection error with a readable message.
type explainedError struct {
	text string
	err  error
	// message is the part of text that a broker or a caller gave for an error code, if any.
	message string
}

// New returns an error that reads as text and unwraps to err.
func New(text string, err error) error { return &explainedError{text: text, err: err} }

func (e *explainedError) Error() string { return e.text }

func (e *explainedError) Unwrap() error { return e.err }

// escapeLineBreaks escapes the characters that lay out a list of errors, so that no name can forge a line.
func escapeLineBreaks(s string) string { return strings.NewReplacer("\n", `\n`, "\t", `\t`).Replace(s) }

// errorMessages replace those Kafka messages that refer to its internals.
func errorMessages() map[string]string {
	return map[string]string{
		"TOPIC_AUTHORIZATION_FAILED":   "not authorized for the topic; quorate acl explain shows why",
		"GROUP_AUTHORIZATION_FAILED":   "not authorized for the group; quorate acl explain shows why",
		"CLUSTER_AUTHORIZATION_FAILED": "not authorized for the cluster; quorate acl explain shows why",
		"UNKNOWN_TOPIC_OR_PARTITION":   "there is no such topic",
		"GROUP_ID_NOT_FOUND":           "there is no such group",
		"NON_EMPTY_GROUP":              "it has members; stop them first",
		"NOT_ENOUGH_REPLICAS":          "fewer replicas are in sync than min.insync.replicas requires",
	}
}

// Explain describes an error and names its code. It prefers the message that is passed, then ours, then a broker's
// message within err, then Kafka's description.
func Explain(err error, message string) error {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return New(Reason(err), err)
	}
	if message == "" || message == code.Message || message == code.Description {
		message = errorMessages()[code.Message]
	}
	message = cmp.Or(message, messageIn(err, code))
	text := escapeLineBreaks(strings.TrimRight(cmp.Or(message, code.Description), "."))
	return &explainedError{text: text + " (" + code.Message + ")", err: err, message: message}
}

// A refusal is an error code with the broker's message.
type refusal interface {
	error
	BrokerMessage() string
}

// messageIn returns the broker's message that came with a code, in any of the forms that clients give it, or "".
func messageIn(err error, code *kerr.Error) string {
	if e, ok := errors.AsType[*explainedError](err); ok && e.message != "" {
		return e.message
	}
	if e, ok := errors.AsType[refusal](err); ok {
		return e.BrokerMessage()
	}
	if e, ok := errors.AsType[*kadm.ErrAndMessage](err); ok && e.ErrMessage != code.Message {
		return e.ErrMessage
	}
	return ""
}

// WithMessage attaches a broker's message to an error code, for Explain to find. It returns nil if err is nil.
func WithMessage(err error, message string) error {
	if err == nil || message == "" {
		return err
	}
	return &kadm.ErrAndMessage{Err: err, ErrMessage: message}
}

// OfCode is like WithMessage, but for the error fields of a response.
func OfCode(code int16, message *string) error {
	return WithMessage(kerr.ErrorForCode(code), *cmp.Or(message, new("")))
}

// The reasons for a connection that a broker closes before its first answer. It cannot tell the client which one applies.
const (
	AtLimit      = `the broker may be at a connection limit, which its log reports as "connection refused"`
	ClosedAtOnce = "the connection was closed immediately: " + AtLimit + "; otherwise, is it a Kafka listener, and does it require TLS (--tls)?"
)

// Reason returns the part of an error that a user can act on, without the call chain
// or function names.
func Reason(err error) string {
	if _, ok := errors.AsType[*kerr.Error](err); ok {
		return Explain(err, "").Error()
	}
	if why := TLSReason(err); why != "" {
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
		return ClosedAtOnce
	}
	return err.Error()
}

// Of names what failed and explains why. what may contain names that clients chose.
func Of(what string, err error) error {
	if _, explained := errors.AsType[*explainedError](err); !explained {
		err = Explain(err, "")
	}
	return fmt.Errorf("%s: %w", escapeLineBreaks(what), err)
}

// OneLine formats a joined error as one sentence.
func OneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// ExplainCode is like Explain, but for the error fields of a response. It returns nil for code 0.
func ExplainCode(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	if message == nil {
		message = new("")
	}
	return Explain(kerr.ErrorForCode(code), *message)
}
