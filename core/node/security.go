package node

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/node/configs"
)

// applySecurity translates the settings for authentication and authorization.
func applySecurity(c *broker.Config, cfg configs.Config, log *slog.Logger) (err error) {
	k := cfg.Kafka.Values()
	millis := func(name string) time.Duration { return cappedDuration(k.Int64(name), time.Millisecond) }
	text := func(name string) string {
		value, _ := k.Value(name)
		return value
	}
	c.FirstUser = broker.FirstUser(cfg.FirstUser)
	c.API.Authorization = acl.Policy{
		Enabled:      k.Bool("authorizer.enable"),
		SuperUsers:   cfg.Kafka.SuperUsers(),
		AllowIfNoACL: k.Bool("allow.everyone.if.no.acl.found"),
	}
	c.API.AdmitsAnonymous, c.API.HasLogins, c.API.DeletesTopics = cfg.AdmitsAnonymous(), cfg.HasLogins(), k.Bool("delete.topic.enable")
	a := &c.Server.Authentication
	a.MaxSession, a.FailureDelay = millis("connections.max.reauth.ms"), millis("connection.failed.authentication.delay.ms")
	if a.Certificates, err = auth.ParseRules(text("ssl.principal.mapping.rules")); err != nil {
		return fmt.Errorf("ssl.principal.mapping.rules: %w", err)
	}
	if url := text("sasl.oauthbearer.jwks.endpoint.url"); url != "" {
		c.Tokens, err = auth.NewTokens(auth.TokenConfig{
			KeysURL:   url,
			Refresh:   millis("sasl.oauthbearer.jwks.endpoint.refresh.ms"),
			Issuer:    text("sasl.oauthbearer.expected.issuer"),
			Audiences: settings.Split(text("sasl.oauthbearer.expected.audience")),
			UserClaim: text("sasl.oauthbearer.sub.claim.name"),
			ClockSkew: cappedDuration(k.Int64("sasl.oauthbearer.clock.skew.seconds"), time.Second),
		}, log)
	}
	return err
}
