package api

import "github.com/twmb/franz-go/pkg/kmsg"

// connectionAPI answers the requests with which a client opens a connection.
type connectionAPI struct {
	self   localBroker
	images Images
	table  *table
}

func (a *connectionAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.SASLHandshake, 0, 1, clients, handle(p, a.saslHandshake)},
		{kmsg.ApiVersions, 0, 5, both, a.beginAPIVersions},
		{kmsg.SASLAuthenticate, 0, 2, clients, handle(p, a.saslAuthenticate)},
	}
}
