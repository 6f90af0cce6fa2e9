package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/coordinator/txn"
)

// coordinatorAPI tells clients which broker coordinates a group or a transaction.
type coordinatorAPI struct {
	self    localBroker
	images  Images
	leaders leaderFunc
	groups  *group.Coordinator
	txns    *txn.Coordinator
	auth    *authorizer
	creator *topicCreator
}

func (a *coordinatorAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.FindCoordinator, 0, 6, clients, handle(p, a.findCoordinator)},
	}
}
