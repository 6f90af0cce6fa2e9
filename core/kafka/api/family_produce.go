package api

import (
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/logratelimit"
	"github.com/quorate/quorate/core/coordinator/txn"
	"github.com/quorate/quorate/core/replication/replica"
)

// produceAPI appends records to the partitions that this broker leads.
type produceAPI struct {
	self           localBroker
	images         Images
	replicas       *replica.Manager
	leaders        leaderFunc
	txns           *txn.Coordinator
	auth           *authorizer
	quotas         *throttler
	log            *slog.Logger
	quiet          logratelimit.Limiter
	refusals       refusals
	requestTimeout time.Duration
}

func (a *produceAPI) entries(*pipeline) []entry {
	return []entry{
		// Versions 0 to 2 are refused, but advertised: librdkafka switches compression off otherwise (KAFKA-18659).
		{kmsg.Produce, 0, 13, clients, a.beginProduce},
	}
}
