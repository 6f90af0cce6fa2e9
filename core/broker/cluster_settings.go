package broker

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// longestDuration caps the durations of cluster settings, so that the sum of two does not overflow.
const longestDuration = 100 * 365 * 24 * time.Hour

// followClusterSettings makes the components that read no settings themselves use the cluster's values.
func (b *Broker) followClusterSettings(cfg *Config) {
	b.policies = &metadata.Policies{Broker: cfg.BrokerID, Static: cfg.Static}
	cfg.Group.Authorization = b.policies.In
	cfg.Group.OffsetsRetention = b.duration("offsets.retention.minutes", time.Minute)
	cfg.Txn.IDExpiration = b.duration("transactional.id.expiration.ms", time.Millisecond)
	cfg.Replica.Tiering.DeleteDelay = b.duration("remote.log.delete.delay.ms", time.Millisecond)
}

// settings returns the broker's present settings.
func (b *Broker) settings() metadata.BrokerConfig {
	return b.images.Current().BrokerConfig(b.cfg.BrokerID, b.cfg.Static)
}

func (b *Broker) duration(name string, unit time.Duration) func() time.Duration {
	return func() time.Duration {
		return min(metadata.Duration(b.settings().Int64(name), unit), longestDuration)
	}
}

// policy returns the policy for the admin listener, which also serves while the broker's metadata is missing or stale.
// Until it has caught up, ACLs are enforced if the config file or the metadata asks for it.
func (b *Broker) policy() *acl.Policy {
	if !b.caughtUp.Load() {
		if own := metadata.Empty().BrokerConfig(b.cfg.BrokerID, b.cfg.Static).Policy(); own.Enabled {
			return &own
		}
	}
	return b.policies.In(b.images.Current())
}

func (b *Broker) claims() auth.Claims {
	k := b.settings()
	text := func(name string) string {
		value, _ := k.Value(name)
		return value
	}
	// The cluster has no issuer or audience until the last file has one. Meanwhile this node must not accept every token.
	return auth.Claims{
		Issuer:    cmp.Or(text(settings.TokenIssuer), b.cfg.Static[settings.TokenIssuer]),
		Audiences: settings.Split(cmp.Or(text(settings.TokenAudience), b.cfg.Static[settings.TokenAudience])),
		UserClaim: text("sasl.oauthbearer.sub.claim.name"),
		ClockSkew: metadata.Duration(k.Int64("sasl.oauthbearer.clock.skew.seconds"), time.Second),
	}
}

// mappingRules compiles the rules only when they have changed.
func (b *Broker) mappingRules() auth.Mapping {
	type compiled struct {
		text  string
		rules auth.Rules
	}
	var last atomic.Pointer[compiled]
	return func() auth.Rules {
		text, _ := b.settings().Value(settings.MappingRules)
		if c := last.Load(); c != nil && c.text == text {
			return c.rules
		}
		rules, _ := auth.ParseRules(text) // checked when it was set
		last.Store(&compiled{text, rules})
		return rules
	}
}
