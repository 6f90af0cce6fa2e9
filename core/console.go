package core

import (
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/admin"
	"github.com/quorate/quorate/core/ops/console"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// Console configures the web console.
type Console struct {
	Off, ReadOnly bool
	PathPrefix    string // as in frame.Config
	Version       string // the node's
}

// attachConsole serves the console on the admin listener. The client listeners must be bound.
func (b *Broker) attachConsole() {
	own := b.cfg.Console
	if own.Off {
		return
	}
	cfg := frame.Config{
		ReadOnly: own.ReadOnly, PathPrefix: own.PathPrefix, Version: own.Version,
		Cluster: b.cfg.ClusterID, Node: b.cfg.BrokerID, Address: b.cfg.Admin.Bind(),
		Gate:   b.cfg.Admin.Gate(b.kafkaListeners(), b.credential),
		Client: b.delegates.Client,
		Allowed: func(who acl.Client, op acl.Operation, on acl.Resource) bool {
			return b.cfg.API.Authorization.Decide(b.images.Current().ACLs(), who, op, on).Allowed
		},
		AllowedSome: func(who acl.Client, op acl.Operation, on acl.ResourceType) bool {
			return b.cfg.API.Authorization.AllowsSome(b.images.Current().ACLs(), who, op, on)
		},
	}
	b.cfg.Admin.SetConsole(admin.LazyConsole(func() admin.Console { return console.New(cfg, b.consoleSources(), b.log) }))
}

func (b *Broker) consoleSources() console.Sources {
	return console.Sources{History: b.history, Consensus: b.consensusPage}
}
