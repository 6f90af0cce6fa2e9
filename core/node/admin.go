package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/ops/httpserver"
)

// adminServer returns the admin server, not yet bound, and adds its certificate files to
// certs.
func adminServer(cfg configs.Config, opts Options, certs *certreload.Watcher, log *slog.Logger) (*httpserver.Server, error) {
	c := httpserver.DefaultConfig()
	c.Bind, c.Authenticate = cfg.Admin.Bind, cfg.AdminNeedsUser()
	c.Authorize, c.Anonymous, c.Hosts = cfg.AdminObeysACLs(), cfg.AdmitsAnonymous(), cfg.Admin.AllowedHosts
	c.FollowsAuthorizer = cfg.Admin.Auth != "none"
	c.ForwardedIsLocal = cfg.Admin.ForwardedIsLocal
	switch cfg.Admin.Console.Anonymous {
	case "local":
		c.Visitors = httpserver.LocalVisitors
	case "none":
		c.Visitors = httpserver.NoVisitors
	}
	var err error
	if c.MaxConnections, err = broker.MaxAdminConnections(); err != nil {
		return nil, err
	}
	if cfg.Admin.TLS.Enabled() {
		if c.TLS, err = listenerTLS("admin/tls", cfg.Admin.TLS, certs); err != nil {
			return nil, fmt.Errorf("admin/tls: %w", err)
		}
	}
	return httpserver.New(c, httpserver.NewRegistry(opts.Version, opts.DroppedLogLines), log)
}

// withAdmin calls run. Meanwhile it serves the admin listener and reloads certificates, every
// few seconds and on SIGHUP. SIGHUP, or a change to a watched file, also reloads the choice of backend.
func (n *Node) withAdmin(ctx context.Context, run func(context.Context) error) error {
	adminCtx, release := context.WithCancel(context.WithoutCancel(ctx))
	defer release()
	g, failed := errgroup.WithContext(ctx)
	g.Go(func() error { return n.broker.Admin.Run(adminCtx) })
	g.Go(func() error { return n.certs.Run(adminCtx) })
	g.Go(func() error {
		if n.opts.FileChanged != nil {
			n.compareFile() // an earlier Node of this process may have taken the notice
		}
		for {
			select {
			case <-n.opts.Hangups:
				n.log.Info("SIGHUP: looking for new certificates")
				n.certs.LookNow()
				n.reload()
			case <-n.opts.FileChanged:
				if n.opts.ReloadsOnChange {
					n.reload()
				} else {
					n.compareFile()
				}
			case <-adminCtx.Done():
				return nil
			}
		}
	})
	g.Go(func() error {
		defer release()
		err := run(failed)
		if errors.Is(err, context.Canceled) && ctx.Err() != nil {
			return nil // stopped before there was a broker
		}
		return err
	})
	return g.Wait()
}
