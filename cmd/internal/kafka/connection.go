// Package kafka connects commands to a cluster's Kafka listeners. It also has the requests and the waits that the
// commands of several nouns share.
package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/login"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/parse"
	"github.com/quorate/quorate/core/sleep"
)

// MaxWireBytes bounds a request or response. It has room for the largest batch that a broker stores, 100 MiB.
const MaxWireBytes = 256 << 20

// Connection holds the flags of every command that talks to a cluster.
type Connection struct {
	Bootstrap []string
	Timeout   time.Duration
	TLS       login.TLSFlags
	Login     login.Flags

	timeoutFlag *pflag.Flag // nil without Register
	// responsive holds the bootstrap addresses that did not hang in the last Ping, or nil.
	responsive atomic.Pointer[[]string]
}

// Register adds the flags to cmd and its subcommands.
func (c *Connection) Register(cmd *cobra.Command) {
	servers := strings.Split(cmp.Or(os.Getenv(cli.BootstrapVariable), cli.DefaultBootstrap), ",")
	cmd.PersistentFlags().StringSliceVarP(&c.Bootstrap, "bootstrap", "b", servers, "`addresses` of one or more brokers (environment: "+cli.BootstrapVariable+")")
	cli.DurationVar(cmd.PersistentFlags(), &c.Timeout, "timeout", 30*time.Second, "how long to wait for the cluster; if given, also for it to start")
	c.timeoutFlag = cmd.PersistentFlags().Lookup("timeout")
	c.TLS.Register(cmd)
	c.Login.Register(cmd)
}

// NewClient creates a client with the common options plus opts. Nothing is
// dialed yet.
func (c *Connection) NewClient(opts ...kgo.Opt) (*kgo.Client, error) {
	return c.newClient(nil, opts)
}

// newClient lets refusals read the client's connections, unless it is nil.
func (c *Connection) newClient(refusals *Refusals, opts []kgo.Opt) (*kgo.Client, error) {
	seeds, wantsTLS, err := c.check()
	if err != nil {
		return nil, err
	}
	if responsive := c.responsive.Load(); responsive != nil {
		seeds = *responsive
	}
	secure, err := c.TLS.Config(wantsTLS)
	if err != nil {
		return nil, err
	}
	dialTimeout := min(c.Timeout, 10*time.Second)
	switch {
	case refusals != nil:
		opts = append(opts, refusals.dialer(dialTimeout, secure))
	case secure != nil:
		opts = append(opts, kgo.DialTLSConfig(secure))
	}
	mechanisms, err := c.Login.Mechanisms(secure != nil)
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(seeds...),
		kgo.SASL(mechanisms...),
		kgo.ClientID("quorate-cli"),
		kgo.SoftwareNameAndVersion("quorate", softwareVersion(cli.Version())),
		kgo.DisableClientMetrics(), // they go to any broker, and one that hangs would delay Close
		kgo.DialTimeout(dialTimeout),
		kgo.RequestTimeoutOverhead(min(max(c.Timeout, time.Second), 10*time.Second)),
		kgo.RetryTimeout(c.Timeout),
		kgo.MetadataMinAge(100 * time.Millisecond),
	}, opts...)...)
	if err != nil {
		return nil, cli.Usagef("--bootstrap %s: %w", strings.Join(c.Bootstrap, ","), err)
	}
	return client, nil
}

// check reports invalid flags. It returns the bootstrap addresses, which may omit the port, and whether their prefixes
// ask for TLS. As in Kafka's clients, other prefixes are ignored, because they are the names of listeners.
func (c *Connection) check() (seeds []string, wantsTLS bool, err error) {
	if c.Timeout <= 0 {
		return nil, false, cli.Usagef("--timeout is %v; it must be positive", c.Timeout)
	}
	servers, wantsTLS, err := parse.Servers(strings.Join(c.Bootstrap, ","), parse.Address)
	if err != nil {
		return nil, false, cli.Usagef("--bootstrap: %w", err)
	}
	if len(servers) == 0 { // the client library would use localhost
		return nil, false, cli.Usagef("--bootstrap is empty (example: %s)", cli.DefaultBootstrap)
	}
	for _, e := range servers {
		if e.IsHTTP() {
			return nil, false, cli.Usagef("--bootstrap has the prefix %s://, but takes a Kafka listener, not the console (example: %s)", e.Scheme, cli.DefaultBootstrap)
		}
		seeds = append(seeds, e.String())
	}
	return seeds, wantsTLS, nil
}

// Admin is like WithClient, but passes f a kadm client.
func (c *Connection) Admin(ctx context.Context, f func(ctx context.Context, adm *kadm.Client) error) error {
	return c.WithClient(ctx, func(ctx context.Context, client *kgo.Client) error { return f(ctx, kadm.NewClient(client)) })
}

// WithClient connects to the cluster and runs f with the client and the command's time limit.
func (c *Connection) WithClient(ctx context.Context, f func(ctx context.Context, client *kgo.Client) error) error {
	client, err := c.NewClient()
	if err != nil {
		return err
	}
	defer client.Close()
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if err := c.Ping(limited, client); err != nil {
		return c.Unreachable(err)
	}
	err = f(limited, client)
	if errors.Is(err, context.DeadlineExceeded) {
		return c.timedOut(ctx, client, err)
	}
	return err
}

// lastPingWait is how long a command that has timed out checks whether the brokers still answer.
const lastPingWait = 2 * time.Second

// timedOut tells a cluster that is silent from one that answers, but cannot complete a request.
func (c *Connection) timedOut(ctx context.Context, client *kgo.Client, err error) error {
	ctx, cancel := context.WithTimeout(ctx, lastPingWait)
	defer cancel()
	cluster := "the cluster at " + strings.Join(c.Bootstrap, ", ")
	if c.PingOnce(ctx, client) != nil {
		return clienterror.New(fmt.Sprintf("%s did not answer within %v", cluster, c.Timeout), err)
	}
	const why = "the metadata log or a partition may have no leader, and quorate cluster health names the cause"
	return clienterror.New(fmt.Sprintf("%s answers, but did not complete the request within %v; %s", cluster, c.Timeout, why), err)
}

// Ping checks that a broker answers. It waits for one to listen only if --timeout was given, so that a wrong address
// otherwise fails at once.
func (c *Connection) Ping(ctx context.Context, client *kgo.Client) error {
	err := c.PingOnce(ctx, client)
	for c.timeoutFlag != nil && c.timeoutFlag.Changed && isStarting(err) {
		if !sleep.For(ctx, retryPause) {
			if errors.Is(ctx.Err(), context.Canceled) {
				return ctx.Err()
			}
			return err
		}
		if next := c.PingOnce(ctx, client); next == nil || ctx.Err() == nil {
			err = next
		}
	}
	return err
}

// isStarting reports whether a broker may not listen yet, or may not have its name yet, as in a container.
func isStarting(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// Unreachable says which addresses did not answer, and what to check.
func (c *Connection) Unreachable(err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	if why := cmp.Or(clienterror.TLSReason(err), c.Login.Reason(err)); why != "" {
		return clienterror.New(fmt.Sprintf("cannot connect to %s: %s", strings.Join(c.Bootstrap, ", "), why), err)
	}
	if _, wantsTLS, _ := c.check(); wantsTLS && clienterror.IsHangUp(err) {
		const why = "its prefix asks for TLS, but the listener closed the connection; if it has no TLS, remove the prefix; if it has, " + clienterror.AtLimit
		return clienterror.New(fmt.Sprintf("cannot connect to %s: %s", strings.Join(c.Bootstrap, ", "), why), err)
	}
	if clienterror.IsHangUp(err) {
		return clienterror.New(fmt.Sprintf("no broker answers at %s: %s", strings.Join(c.Bootstrap, ", "), clienterror.ClosedAtOnce), err)
	}
	return clienterror.New(fmt.Sprintf("no broker answers at %s: %s; is it running, and is --bootstrap right?", strings.Join(c.Bootstrap, ", "), clienterror.Reason(err)), err)
}

// softwareVersion returns a version in the form that Apache Kafka requires in ApiVersions (KIP-511): ASCII letters
// and digits, with dots and hyphens only between them.
func softwareVersion(v string) string {
	allowed := strings.Map(func(r rune) rune {
		if r == '.' || '0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' {
			return r
		}
		return '-'
	}, v)
	return cmp.Or(strings.Trim(allowed, ".-"), "unknown")
}
