package broker

import (
	"context"
	"net"

	"github.com/quorate/quorate/core/adminclient/schemas"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/core/ops/console"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/ops/impersonation"
	"github.com/quorate/quorate/core/ops/timeseries"
)

// Console configures the web console.
type Console struct {
	Off, ReadOnly bool
	PathPrefix    string            // as in frame.Config
	Exposure      string            // as in frame.Config
	Version       string            // the node's
	Schemas       *schemas.Registry // may be nil
}

// attachConsole serves the console on the admin listener. The client listeners must be bound.
func (b *Broker) attachConsole() {
	own := b.cfg.Console
	if own.Off {
		return
	}
	if own.Exposure != "" {
		b.log.Warn("the console is open without a login", "component", "console", "detail", own.Exposure)
	}
	cfg := frame.Config{
		ReadOnly: own.ReadOnly, PathPrefix: own.PathPrefix, Exposure: own.Exposure, Version: own.Version,
		Cluster: b.cfg.ClusterID, Node: b.cfg.BrokerID, Address: b.cfg.Admin.Bind(), Clock: b.cfg.clock,
		Gate:   b.cfg.Admin.Gate(b.kafkaListeners(), b.credential),
		Client: b.delegates.Client,
		Allowed: func(who acl.Client, op acl.Operation, on acl.Resource) bool {
			return b.policy().Decide(b.images.Current().ACLs(), who, op, on).Allowed
		},
		Metadata: func() (*metadata.Image, metadata.BrokerConfig) {
			img := b.images.Current()
			return img, img.BrokerConfig(b.cfg.BrokerID, b.cfg.Static)
		},
		AllowedSome: func(who acl.Client, op acl.Operation, on acl.ResourceType) bool {
			return b.policy().AllowsSome(b.images.Current().ACLs(), who, op, on)
		},
	}
	b.cfg.Admin.SetConsole(httpserver.LazyConsole(func() httpserver.Console { return console.New(cfg, b.consoleSources(), b.log) }))
}

func (b *Broker) consoleSources() console.Sources {
	return console.Sources{History: b.history, Consensus: b.consensusPage, Schemas: b.cfg.Console.Schemas}
}

// buildDelegates lets the node act for the people who use its console.
func (b *Broker) buildDelegates() {
	b.delegates = impersonation.New(impersonation.Config{
		BrokerID: b.cfg.BrokerID, Image: b.images.Current, Peers: b.pool, Calls: b.calls,
		Adopt: func(ctx context.Context, socket net.Conn, p server.Person) error {
			return b.clients.Adopt(ctx, socket, p)
		},
	})
}

// buildHistory lets the node report rates and lag for the whole cluster.
func (b *Broker) buildHistory() {
	b.history = timeseries.New(timeseries.Config{
		Dialer: b.delegates, Image: b.images.Current, Replicas: b.replicas, Groups: b.groups, MayDescribe: b.mayDescribe, Clock: b.cfg.clock,
	})
}

// mayDescribe applies the ACLs. It allows nothing to a caller without a principal, even if ACLs are off, nor on a node
// that has not caught up with them.
func (b *Broker) mayDescribe(who impersonation.Identity, r acl.Resource) bool {
	policy := b.policy()
	if who.Principal == "" || policy.Enabled && !b.caughtUp.Load() {
		return false
	}
	return policy.Decide(b.images.Current().ACLs(), acl.Client{Principal: who.Principal, Host: who.Host}, acl.Describe, r).Allowed
}
