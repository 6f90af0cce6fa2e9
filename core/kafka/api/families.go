package api

import (
	"log/slog"
	"sync/atomic"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/coordinator/share"
	"github.com/quorate/quorate/core/coordinator/txn"
	"github.com/quorate/quorate/core/kafka/telemetry"
	"github.com/quorate/quorate/core/replication/mirror"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// A family is a set of APIs that use the same components.
type family interface {
	// entries lists the family's APIs. A version is added once it works.
	entries(p *pipeline) []entry
}

// Components are the parts of a broker that answer requests. All are required.
type Components struct {
	Images       Images
	Replicas     *replica.Manager
	Controller   Controller
	Groups       *group.Coordinator
	Shares       *share.Manager
	ShareEnds    share.Ends
	Transactions *txn.Coordinator
	Markers      *txn.Markers
	Mirrors      *mirror.Service
	Quorum       Quorum
	Topics       ConsensusTopics
	Vitals       Vitals
	Telemetry    *telemetry.Receiver
	Members      func() []int32                         // the brokers that have a replica of the metadata log; may be nil
	Tiers        Tiers                                  // may be nil
	Stopped      func() []adminrpc.StoppedLog           // may be nil
	Forgotten    func() []adminrpc.ForgottenTransaction // may be nil
}

// New gives each family of APIs the components and settings that it uses, and registers its handlers.
func New(cfg Config, c Components, log *slog.Logger) *API {
	log = log.With("component", "api")
	self := localBroker{contact: contact{new(atomic.Bool)}, id: cfg.BrokerID, static: cfg.Static, members: c.Members}
	hinted := self.withoutAbandoned(c.Replicas.Leader)
	auth := &authorizer{images: c.Images, policies: &metadata.Policies{Broker: cfg.BrokerID, Static: cfg.Static}, log: log}
	quotas := &throttler{images: c.Images, limiter: quota.NewLimiter()}
	forward := &forwarder{self: self, images: c.Images, controller: c.Controller, topics: c.Topics, requestTimeout: cfg.RequestTimeout}
	creator := &topicCreator{
		self: self, images: c.Images, forwarder: forward, mirrors: c.Mirrors, log: log,
		offsetsPartitions: cfg.OffsetsPartitions, transactions: cfg.Transactions,
	}
	p := &pipeline{self: self, images: c.Images, auth: auth, quotas: quotas}
	served := &table{byKey: map[int16]*entry{}}
	families := []family{
		&produceAPI{
			self: self, images: c.Images, replicas: c.Replicas, leaders: hinted, txns: c.Transactions,
			auth: auth, quotas: quotas, log: log, requestTimeout: cfg.RequestTimeout,
		},
		&fetchAPI{
			self: self, images: c.Images, replicas: c.Replicas, leaders: hinted, auth: auth,
			quotas: quotas, sessions: newFetchSessions(cfg.FetchSessionSlots), log: log, maxFetchBytes: cfg.MaxFetchBytes,
		},
		&partitionAPI{self: self, images: c.Images, replicas: c.Replicas, log: log, requestTimeout: cfg.RequestTimeout},
		&metadataAPI{
			self: self, images: c.Images, leaders: c.Replicas.Leader, controller: c.Controller, topics: c.Topics,
			auth: auth, quotas: quotas, creator: creator, log: log,
		},
		&coordinatorAPI{self: self, images: c.Images, leaders: c.Replicas.Leader, groups: c.Groups, txns: c.Transactions, auth: auth, creator: creator},
		&groupAPI{images: c.Images, groups: c.Groups, auth: auth},
		&shareAPI{
			self: self, images: c.Images, leaders: hinted, groups: c.Groups, shares: c.Shares,
			shareEnds: c.ShareEnds, auth: auth, quotas: quotas, maxFetchBytes: cfg.MaxFetchBytes,
		},
		&transactionAPI{
			groups: c.Groups, txns: c.Transactions, markers: c.Markers,
			creator: creator, requestTimeout: cfg.RequestTimeout,
		},
		&topicAPI{images: c.Images, quotas: quotas, forwarder: forward, log: log},
		&configAPI{self: self, images: c.Images, auth: auth, forwarder: forward, log: log},
		&securityAPI{images: c.Images, forwarder: forward, auth: auth, log: log},
		&storageAPI{
			self: self, images: c.Images, replicas: c.Replicas, txns: c.Transactions, shares: c.Shares, mirrors: c.Mirrors, vitals: c.Vitals,
			tiers: c.Tiers, stopped: c.Stopped, forgotten: c.Forgotten, auth: auth, creator: creator, log: log,
			admitsAnonymous: cfg.AdmitsAnonymous, hasLogins: cfg.HasLogins,
		},
		&quorumAPI{
			self: self, images: c.Images, controller: c.Controller,
			quorum: c.Quorum, log: log, requestTimeout: cfg.RequestTimeout,
		},
		&controllerAPI{controller: c.Controller, forwarder: forward, log: log},
		&telemetryAPI{self: self, images: c.Images, telemetry: c.Telemetry, log: log},
		&connectionAPI{self: self, images: c.Images, table: served},
	}
	for _, f := range families {
		served.register(f.entries(p))
	}
	return &API{table: served, lost: self.lost, creator: creator}
}
