package settings

import (
	"slices"
	"strconv"
	"strings"
)

// The settings that make up acl.Policy.
const (
	Authorizer   = "authorizer.enable"
	SuperUsers   = "super.users"
	AllowIfNoACL = "allow.everyone.if.no.acl.found"
)

// The claims that tokens must have, and the settings that allow a node to do without them.
const (
	TokenIssuer   = "sasl.oauthbearer.expected.issuer"
	TokenAudience = "sasl.oauthbearer.expected.audience"
	AnyIssuer     = "sasl.oauthbearer.allow.unverified.issuer"
	NoAudience    = "sasl.oauthbearer.allow.unverified.audience"
)

// MappingRules is the name of the setting that turns a client certificate into a user.
const MappingRules = "ssl.principal.mapping.rules"

// A ClusterSetting is a broker setting that has one value in the whole cluster, because it deletes data or decides
// durability or access. A config file only proposes a value; see docs/operations/settings.md.
//
// Its values are normalized, so that two files agree whenever they mean the same. The empty value of a setting that
// follows the cluster's size stands for that default.
type ClusterSetting struct {
	Name string
	// Access marks the settings that decide who a client is, and what it may do.
	Access bool
	// lifetime marks the settings that delete the state of groups, producers and transactions.
	lifetime bool

	// keeps is the value that deletes nothing, if the setting deletes by itself. safest chooses among proposals.
	keeps  string
	safest func(values []string) string

	names []Synonym // Name, and the settings that give it in other units
	usual string    // the normalized default
	kind  Type
}

// ClusterSettings lists all cluster settings.
var ClusterSettings = completed([]*ClusterSetting{
	{Name: "log.retention.ms", keeps: "-1", safest: largestLimit},
	{Name: "log.retention.bytes", keeps: "-1", safest: largestLimit},
	{Name: "log.local.retention.ms", keeps: "-2", safest: largestLimit},
	{Name: "log.local.retention.bytes", keeps: "-2", safest: largestLimit},
	{Name: "log.cleanup.policy", safest: sameOrEmpty},
	{Name: "log.cleaner.delete.retention.ms", keeps: maxLong, safest: largest(0)},
	{Name: "log.cleaner.min.compaction.lag.ms", keeps: maxLong, safest: largest(0)},
	{Name: "log.cleaner.max.compaction.lag.ms", safest: largest(0)},
	{Name: "log.cleaner.min.cleanable.ratio", safest: largest(0)},
	{Name: "log.message.timestamp.type", safest: firstOf("LogAppendTime")},
	{Name: "log.message.timestamp.before.max.ms", safest: smallest},
	{Name: "log.message.timestamp.after.max.ms", safest: smallest},
	{Name: "remote.log.delete.delay.ms", safest: largest(0)},
	{Name: "producer.id.expiration.ms", lifetime: true, keeps: maxLong, safest: largest(0)},
	{Name: "offsets.retention.minutes", lifetime: true, keeps: maxInt, safest: largest(0)},
	{Name: "transactional.id.expiration.ms", lifetime: true, keeps: maxLong, safest: largest(0)},
	{Name: "group.share.delivery.count.limit", safest: largest(0)},
	{Name: "delete.topic.enable", safest: firstOf("false")},

	{Name: "unclean.leader.election.enable", keeps: "false", safest: firstOf("false")},
	{Name: "default.replication.factor", safest: largest(3)},
	{Name: "offsets.topic.replication.factor", safest: largest(3)},
	{Name: "transaction.state.log.replication.factor", safest: largest(3)},
	{Name: "min.insync.replicas", safest: largest(2)},
	{Name: "transaction.state.log.min.isr", safest: largest(2)},
	{Name: Replication, safest: firstBesides("isr")},
	{Name: "wal.sync", safest: firstOf("always", "interval")},
	{Name: "wal.sync.interval.ms", safest: smallest},
	{Name: "wal.sync.interval.bytes", safest: smallest},
	{Name: "log.flush.interval.messages", safest: smallest},
	{Name: "log.flush.interval.ms", safest: smallest},

	{Name: "auto.create.topics.enable", safest: firstOf("false")},
	{Name: DeadLetterCreate, safest: firstOf("false")},
	{Name: DeadLetterPrefix, safest: firstBesides("dlq.")},

	{Name: Authorizer, Access: true, safest: firstOf("true")},
	{Name: SuperUsers, Access: true, safest: commonUsers},
	{Name: AllowIfNoACL, Access: true, safest: firstOf("false")},
	{Name: MappingRules, Access: true, safest: firstBesides("DEFAULT")},
	{Name: "connections.max.reauth.ms", Access: true, safest: smallestLimit},
	{Name: TokenIssuer, Access: true, safest: firstBesides("")},
	{Name: TokenAudience, Access: true, safest: firstBesides("")},
	{Name: "sasl.oauthbearer.sub.claim.name", Access: true, safest: firstBesides("sub")},
	{Name: "sasl.oauthbearer.clock.skew.seconds", Access: true, safest: smallest},
})

const maxInt = "2147483647"

// completed adds what the tables of broker and topic settings say about each setting.
func completed(table []*ClusterSetting) []*ClusterSetting {
	for _, c := range table {
		def, ok := Broker(c.Name)
		if !ok {
			panic("settings: brokers have no " + c.Name)
		}
		c.names, c.usual, c.kind = from(c.Name), def.Default, def.Type
		for _, t := range Topics {
			if len(t.Inherits) > 1 && t.Inherits[0].Name == c.Name {
				c.names, c.usual = t.Inherits, t.Default
			}
		}
		if def.Unset == "0" {
			c.usual = ""
		}
	}
	return table
}

var clusterIndex = func() map[string]*ClusterSetting {
	index := map[string]*ClusterSetting{}
	for _, c := range ClusterSettings {
		for _, s := range c.names {
			index[s.Name] = c
		}
	}
	return index
}()

// OfCluster returns the cluster setting that a broker setting gives a value to, or nil if each broker has its own.
func OfCluster(name string) *ClusterSetting { return clusterIndex[name] }

// OfTopics returns the cluster setting that is the default of a topic setting, or nil.
func OfTopics(name string) *ClusterSetting {
	if def, _ := Topic(name); len(def.Inherits) > 0 {
		return OfCluster(def.Inherits[0].Name)
	}
	return nil
}

// DecidesAccess reports whether a broker setting is a cluster setting that decides access.
func DecidesAccess(name string) bool {
	c := OfCluster(name)
	return c != nil && c.Access
}

// Default returns the value that a file without the setting proposes.
func (c *ClusterSetting) Default() string { return c.usual }

// In returns the value that a set of broker settings gives to c, under any of its names.
func (c *ClusterSetting) In(values map[string]string) (value string, ok bool) {
	for _, s := range c.names {
		if v, ok := values[s.Name]; ok {
			return c.normalized(s.Convert(v)), true
		}
	}
	return "", false
}

func (c *ClusterSetting) normalized(value string) string {
	switch {
	case c.Name == SuperUsers:
		users := SplitUsers(value)
		slices.Sort(users)
		return strings.Join(slices.Compact(users), ";")
	case c.kind == List && strings.Contains(value, ","):
		return strings.Join(slices.Sorted(slices.Values(Split(value))), ",")
	case c.keeps == "-1" && strings.HasPrefix(value, "-"):
		return "-1"
	}
	return value
}

// Lines returns the broker settings that give c a value. They include the other units that can express it.
func (c *ClusterSetting) Lines(value string) map[string]string {
	if value == c.usual {
		return nil
	}
	lines := map[string]string{c.Name: value}
	for _, s := range c.names[1:] {
		switch n, _ := strconv.ParseInt(value, 10, 64); {
		case s.Unit == 0 || n < 0:
			lines[s.Name] = value
		case n%s.Unit == 0:
			lines[s.Name] = strconv.FormatInt(n/s.Unit, 10)
		}
	}
	return lines
}

// Provisional returns the value that applies as long as none has been agreed. proposals are those that are known, in
// the order of the brokers' ids.
func (c *ClusterSetting) Provisional(proposals []string) string {
	if c.keeps != "" {
		return c.keeps
	}
	return c.Safest(proposals)
}

// Safest returns the value that keeps the most and allows the least, or the default if there are no values.
func (c *ClusterSetting) Safest(values []string) string {
	if len(values) == 0 {
		return c.usual
	}
	return c.safest(values)
}

// Weakens reports whether a change could delete more, or weaken durability or access. That includes values without an order.
func (c *ClusterSetting) Weakens(from, to string) bool { return c.safest([]string{from, to}) != to }

// ShortensLifetime reports whether a change makes the state of groups, producers or transactions expire sooner.
func (c *ClusterSetting) ShortensLifetime(from, to string) bool {
	return c.lifetime && c.Weakens(from, to)
}

// SplitUsers returns the principals in a value of super.users.
func SplitUsers(value string) (principals []string) {
	for p := range strings.SplitSeq(value, ";") {
		if p = strings.TrimSpace(p); p != "" {
			principals = append(principals, p)
		}
	}
	return principals
}
