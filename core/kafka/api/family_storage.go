package api

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator/share"
	"github.com/quorate/quorate/core/coordinator/txn"
	"github.com/quorate/quorate/core/replication/mirror"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// storageAPI describes this broker's data directory, and answers the calls of package adminrpc.
type storageAPI struct {
	self     localBroker
	images   Images
	replicas *replica.Manager
	txns     *txn.Coordinator
	shares   *share.Manager
	mirrors  *mirror.Service
	vitals   Vitals // may be nil
	tiers    Tiers  // may be nil
	stopped  func() []adminrpc.StoppedLog
	auth     *authorizer
	creator  *topicCreator
	log      *slog.Logger

	admitsAnonymous, hasLogins bool                                   // see Config
	forgotten                  func() []adminrpc.ForgottenTransaction // may be nil
}

func (a *storageAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.AlterReplicaLogDirs, 1, 2, clients, handle(p, a.alterReplicaLogDirs)},
		{kmsg.DescribeLogDirs, 1, 5, clients, handle(p, a.describeLogDirs)},
	}
}
