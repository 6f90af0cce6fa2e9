package status

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/cluster/membership"
)

// Quorum adds the overview of the metadata log to DescribeQuorum.
type Quorum struct {
	membership.Quorum
	View Log
}

// Annotate implements api.Quorum. A forwarded response keeps the leader's overview. Without a leader, this broker's own
// can still show that a switch is the reason.
func (q Quorum) Annotate(ctx context.Context, req *kmsg.DescribeQuorumRequest, resp *kmsg.DescribeQuorumResponse) {
	if !switchstatus.Missing(req, resp) {
		return
	}
	var members []consensus.Member
	if resp.ErrorCode == 0 {
		if m, err := q.Members(ctx); err == nil { // otherwise only the list of observers is missing
			members = m.Members
		}
	}
	q.View.Overview(members).Attach(resp)
}
