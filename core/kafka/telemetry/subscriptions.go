package telemetry

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/core/cluster/settings"
)

// Client is one producer, consumer or admin client, as subscriptions select it.
type Client struct {
	Instance                  [16]byte
	ID                        string
	Software, SoftwareVersion string
	Host, Port                string
	Principal                 string
}

// sender is the unit that limits apply to. Instance ids and client ids are unsuitable, because
// a client can invent any number of them.
func (c Client) sender() string { return c.Principal + "@" + c.Host }

// instance returns the instance id as Kafka's clients print it.
func (c Client) instance() string { return base64.RawURLEncoding.EncodeToString(c.Instance[:]) }

func (c Client) matches(selectors map[string]*regexp.Regexp) bool {
	properties := map[string]string{
		"client_id": c.ID, "client_instance_id": c.instance(),
		"client_software_name": c.Software, "client_software_version": c.SoftwareVersion,
		"client_source_address": c.Host, "client_source_port": c.Port,
	}
	for name, pattern := range selectors {
		if !pattern.MatchString(properties[name]) {
			return false
		}
	}
	return true
}

const (
	allMetrics = "*"
	// idleInterval is how often a client without a subscription asks again, as in Kafka.
	idleInterval = 5 * time.Minute
)

// Subscription says which metrics a client pushes, and how often.
type Subscription struct {
	Prefixes []string // sorted; empty: the client pushes nothing
	Interval time.Duration
}

// ID changes when the subscription does, which is how a client learns of the change.
func (s Subscription) ID() int32 {
	return int32(crc32.ChecksumIEEE(fmt.Appendf(nil, "%q %d", s.Prefixes, s.Interval)))
}

func (s Subscription) covers(metric string) bool {
	return slices.ContainsFunc(s.Prefixes, func(p string) bool { return p == allMetrics || strings.HasPrefix(metric, p) })
}

// rule is one configured subscription and the clients that it applies to.
type rule struct {
	Subscription
	selectors map[string]*regexp.Regexp
	config    map[string]string // the configuration it was parsed from
}

func parseRule(config map[string]string) (rule, error) {
	def, _ := settings.ClientMetric("interval.ms")
	millis, err := strconv.Atoi(cmp.Or(config[def.Name], def.Default))
	if err != nil {
		return rule{}, fmt.Errorf("%s: %w", def.Name, err)
	}
	selectors, err := settings.ParseSelectors(config["match"])
	return rule{Subscription{settings.Split(config["metrics"]), time.Duration(millis) * time.Millisecond}, selectors, config}, err
}

// rules are the cluster's subscriptions by name. They are never changed once published.
type rules map[string]rule

// parse returns the rule for a configuration, without compiling its patterns again if it is unchanged.
func (r rules) parse(name string, config map[string]string) (rule, error) {
	if known, ok := r[name]; ok && maps.Equal(known.config, config) {
		return known, nil
	}
	return parseRule(config)
}

// of merges the rules that match a client: all their metrics, at the shortest interval.
func (r rules) of(c Client) Subscription {
	var merged Subscription
	for _, rule := range r {
		if c.matches(rule.selectors) {
			merged.Prefixes = append(merged.Prefixes, rule.Prefixes...)
			merged.Interval = min(cmp.Or(merged.Interval, rule.Interval), rule.Interval)
		}
	}
	if slices.Contains(merged.Prefixes, allMetrics) {
		merged.Prefixes = []string{allMetrics}
	}
	slices.Sort(merged.Prefixes)
	return Subscription{slices.Compact(merged.Prefixes), cmp.Or(merged.Interval, idleInterval)}
}
