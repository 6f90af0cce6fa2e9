package node

import (
	"log/slog"
	"time"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/node/configs"
)

// applySecurity translates the settings for authentication that are the node's own. The others are cluster settings.
func applySecurity(c *broker.Config, cfg configs.Config, log *slog.Logger) (err error) {
	k := cfg.Kafka.Values()
	millis := func(name string) time.Duration { return cappedDuration(k.Int64(name), time.Millisecond) }
	c.FirstUser = broker.FirstUser(cfg.FirstUser)
	c.API.AdmitsAnonymous, c.API.HasLogins = cfg.AdmitsAnonymous(), cfg.HasLogins()
	c.Server.Authentication.FailureDelay = millis("connection.failed.authentication.delay.ms")
	if url, _ := k.Value("sasl.oauthbearer.jwks.endpoint.url"); url != "" {
		c.Tokens, err = auth.NewTokens(auth.TokenConfig{KeysURL: url, Refresh: millis("sasl.oauthbearer.jwks.endpoint.refresh.ms")}, log)
	}
	return err
}
