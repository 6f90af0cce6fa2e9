package secretoptions

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// Guard stands between a host and one process of a plugin. It learns the schema from Describe, resolves the options of
// ValidateConfig and Start, and removes the secrets from all free text that comes back. No code above the connection
// therefore sees a secret from a file. The zero Guard is ready for concurrent use.
type Guard struct {
	redactor atomic.Pointer[strings.Replacer] // nil while no secret is known or presumed

	mu      sync.Mutex
	schema  Schema
	secrets []string
	started []byte // the resolved options of the last Start
}

// DialOptions put the guard on a connection.
func (g *Guard) DialOptions() []grpc.DialOption {
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(g.call), grpc.WithChainStreamInterceptor(g.stream)}
}

// Redact returns text without the secrets that the plugin has been given.
func (g *Guard) Redact(text string) string {
	if r := g.redactor.Load(); r != nil {
		return r.Replace(text)
	}
	return text
}

// FilesChanged reports whether the files in options, with which the plugin was started, now hold other secrets. A file
// that cannot be read has not changed.
func (g *Guard) FilesChanged(options []byte) bool {
	g.mu.Lock()
	schema, started := g.schema, g.started
	g.mu.Unlock()
	now := schema.Resolve(options)
	return started != nil && len(now.Problems) == 0 && !bytes.Equal(now.Options, started)
}

func (g *Guard) call(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	var problems []consensus.Diagnostic
	switch r := request.(type) {
	case *consensuspb.ValidateConfigRequest:
		r = proto.CloneOf(r)
		r.BackendConfig, problems = g.resolve(r.GetBackendConfig())
		request = r
	case *consensuspb.StartRequest:
		r = proto.CloneOf(r)
		if r.BackendConfig, problems = g.resolve(r.GetBackendConfig()); len(problems) > 0 {
			return wire.ToStatus(fmt.Errorf("%w: option %s: %s", consensus.ErrInvalidArgument, problems[0].Path, problems[0].Message))
		}
		g.mu.Lock()
		g.started = r.GetBackendConfig()
		g.mu.Unlock()
		request = r
	}
	if err := invoke(ctx, method, request, reply, conn, opts...); err != nil {
		return g.redactError(err)
	}
	g.redactMessage(reply)
	switch r := reply.(type) {
	case *consensuspb.DescribeResponse:
		g.mu.Lock()
		defer g.mu.Unlock()
		g.schema = Parse(r.GetConfigJsonSchema())
	case *consensuspb.ValidateConfigResponse: // ours come first: they are the cause if the plugin misses a secret
		r.Diagnostics = append(wire.DiagnosticsToProto(problems), r.GetDiagnostics()...)
	}
	return nil
}

// Learn replaces what was presumed by the secrets that schema marks in options. It is for a plugin without a connection.
func (g *Guard) Learn(schema Schema, options []byte) {
	g.mu.Lock()
	g.schema = schema
	g.mu.Unlock()
	g.resolve(options) // the plugin's user reports a file that cannot be read
}

func (g *Guard) resolve(options []byte) ([]byte, []consensus.Diagnostic) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.schema.Resolve(options)
	g.secrets = append(g.secrets, r.Secrets...)
	slices.Sort(g.secrets)
	g.secrets = slices.Compact(g.secrets)
	g.redactor.Store(newRedactor(g.secrets))
	return r.Options, r.Problems
}

func (g *Guard) stream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := open(ctx, desc, conn, method, opts...)
	if err != nil || g.redactor.Load() == nil {
		return s, err
	}
	return guardedStream{s, g}, nil
}

type guardedStream struct {
	grpc.ClientStream
	guard *Guard
}

func (s guardedStream) RecvMsg(m any) error {
	if err := s.ClientStream.RecvMsg(m); err != nil {
		return s.guard.redactError(err)
	}
	s.guard.redactMessage(m)
	return nil
}

// redactError keeps a status's code, and the contract's error in its details.
func (g *Guard) redactError(err error) error {
	given, ok := status.FromError(err)
	if !ok || g.redactor.Load() == nil {
		return err
	}
	clean := status.New(given.Code(), g.Redact(given.Message()))
	for _, detail := range given.Details() {
		if e, ok := detail.(*consensuspb.Error); ok {
			g.redactMessage(e)
			if clean, err = clean.WithDetails(e); err != nil {
				return err
			}
		}
	}
	return clean.Err()
}

// redactMessage changes the free text of a message in place. Names and addresses must stay as they are.
func (g *Guard) redactMessage(message any) {
	switch m := message.(type) {
	case *consensuspb.Error:
		if m != nil {
			m.Message = g.Redact(m.GetMessage())
		}
	case *consensuspb.ValidateConfigResponse:
		for _, d := range m.GetDiagnostics() {
			d.Message = g.Redact(d.GetMessage())
		}
	case *consensuspb.HealthResponse:
		m.Detail, m.StoreProblem = g.Redact(m.GetDetail()), g.Redact(m.GetStoreProblem())
	case *consensuspb.Event:
		g.redactMessage(m.GetGroupFailed())
		if r := m.GetSnapshotRequested(); r != nil {
			r.Reason = g.Redact(r.GetReason())
		}
	case *consensuspb.ProposeResponse:
		g.redactMessage(m.GetOutcome().GetError())
	case *consensuspb.GetStatusResponse:
		for _, group := range m.GetGroups() {
			for _, p := range group.GetPeers() {
				p.State = g.Redact(p.GetState())
			}
		}
	case *consensuspb.GetMetricsResponse:
		for _, metric := range m.GetMetrics() {
			for name, value := range metric.GetLabels() {
				metric.Labels[name] = g.Redact(value)
			}
		}
	}
}
