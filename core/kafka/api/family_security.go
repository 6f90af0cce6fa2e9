package api

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// securityAPI describes and changes ACLs, quotas and SCRAM credentials.
type securityAPI struct {
	images    Images
	forwarder *forwarder
	auth      *authorizer
	log       *slog.Logger
}

func (a *securityAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.DescribeACLs, 1, 3, clients, handle(p, a.describeACLs)},
		{kmsg.CreateACLs, 1, 3, clients, handle(p, a.createACLs)},
		{kmsg.DeleteACLs, 1, 3, clients, handle(p, a.deleteACLs)},
		{kmsg.DescribeClientQuotas, 0, 1, clients, handle(p, a.describeClientQuotas)},
		{kmsg.AlterClientQuotas, 0, 1, clients, handle(p, a.alterClientQuotas)},
		{kmsg.DescribeUserSCRAMCredentials, 0, 0, clients, handle(p, a.describeUserScramCredentials)},
		{kmsg.AlterUserSCRAMCredentials, 0, 0, clients, handle(p, a.alterUserScramCredentials)},
	}
}
