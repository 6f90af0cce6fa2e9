package broker

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/kafka/server"
)

// configure applies dynamic settings to the servers. Package replica looks up its settings
// itself.
func (b *Broker) configure(_, img *metadata.Image) {
	b.clients.SetLimits(b.connectionLimits(img.BrokerConfig(b.cfg.BrokerID, b.cfg.Static)))
	if b.cluster != nil {
		b.cluster.SetBrokers(max(len(b.cfg.Peers), len(slices.Collect(img.Brokers()))))
	}
}

// connectionLimits returns the startup limits, overridden by any set at run time. max.connections
// is capped by the process's open file limit.
func (b *Broker) connectionLimits(k metadata.BrokerConfig) server.Limits {
	l := b.cfg.Server.Limits
	for name, limit := range map[string]*int{
		"max.connections":                     &l.MaxConnections,
		"max.connections.per.ip":              &l.MaxConnectionsPerIP,
		"max.connection.creation.rate":        &l.MaxConnectionRate,
		"max.connection.creation.rate.per.ip": &l.MaxConnectionRatePerIP,
	} {
		*limit = int(k.DynamicInt64(name, int64(*limit)))
	}
	l.MaxConnections = min(cmp.Or(l.MaxConnections, b.cfg.connectionCap), b.cfg.connectionCap)
	return l
}

// described returns Static plus the node's id, rack, directory and listeners, under the names
// that Kafka's tools expect.
func (c Config) described() metadata.Static {
	static := metadata.Static{}
	maps.Copy(static, c.Static)
	dir, err := filepath.Abs(c.DataDir)
	if err != nil {
		dir = c.DataDir // the working directory is gone; report the path as configured
	}
	var bound, advertised []string
	for _, l := range c.Listeners {
		bound = append(bound, l.Name+"://"+l.Bind)
		advertised = append(advertised, fmt.Sprintf("%s://%s:%d", l.Name, l.Host, l.Port))
	}
	for name, value := range map[string]string{
		"node.id": strconv.Itoa(int(c.BrokerID)), "broker.id": strconv.Itoa(int(c.BrokerID)),
		"broker.rack": c.Rack, "log.dirs": dir, "log.dir": dir,
		"listeners": strings.Join(bound, ","), "advertised.listeners": strings.Join(advertised, ","),
	} {
		if value != "" {
			static[name] = value
		}
	}
	if c.Bucket != nil {
		static[settings.RemoteStorageSystem] = "true"
	}
	if c.Admin != nil {
		static["admin.listener"] = c.Admin.Bind()
	}
	return static
}
