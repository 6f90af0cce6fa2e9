package api

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/replication/replica"
)

// fetchAPI serves records to consumers and followers.
type fetchAPI struct {
	self          localBroker
	images        Images
	replicas      *replica.Manager
	leaders       leaderFunc
	auth          *authorizer
	quotas        *throttler
	sessions      *fetchSessions
	log           *slog.Logger
	maxFetchBytes int
}

func (a *fetchAPI) entries(*pipeline) []entry {
	return []entry{
		{kmsg.Fetch, 4, 18, both, a.beginFetch},
	}
}
