package api

import (
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// quorumAPI describes and changes the members of the metadata log.
type quorumAPI struct {
	self           localBroker
	images         Images
	controller     Controller
	quorum         Quorum
	log            *slog.Logger
	requestTimeout time.Duration
}

func (a *quorumAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.DescribeQuorum, 0, 2, both, handle(p, a.describeQuorum)},
		{kmsg.AddRaftVoter, 0, 1, both, handle(p, a.addRaftVoter)},
		{kmsg.RemoveRaftVoter, 0, 0, both, handle(p, a.removeRaftVoter)},
	}
}
