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
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/login"
	"github.com/quorate/quorate/core/view/failure"
)

// MaxWireBytes bounds a request or response. It has room for the largest batch that a broker stores, 100 MiB.
const MaxWireBytes = 256 << 20

// Connection holds the flags of every command that talks to a cluster.
type Connection struct {
	Bootstrap []string
	Timeout   time.Duration
	TLS       login.TLSFlags
	Login     login.Flags
}

// Register adds the flags to cmd and its subcommands.
func (c *Connection) Register(cmd *cobra.Command) {
	servers := strings.Split(cmp.Or(os.Getenv(cli.BootstrapVariable), cli.DefaultBootstrap), ",")
	cmd.PersistentFlags().StringSliceVarP(&c.Bootstrap, "bootstrap", "b", servers, "`addresses` of one or more brokers (environment: "+cli.BootstrapVariable+")")
	cmd.PersistentFlags().DurationVar(&c.Timeout, "timeout", 30*time.Second, "how long to wait for the cluster")
	c.TLS.Register(cmd)
	c.Login.Register(cmd)
}

// NewClient creates a client with the common options plus opts. Nothing is
// dialed yet.
func (c *Connection) NewClient(opts ...kgo.Opt) (*kgo.Client, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	secure, err := c.TLS.Config()
	if err != nil {
		return nil, err
	}
	if secure != nil {
		opts = append(opts, kgo.DialTLSConfig(secure))
	}
	mechanisms, err := c.Login.Mechanisms(secure != nil)
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.seeds()...),
		kgo.SASL(mechanisms...),
		kgo.ClientID("quorate-cli"),
		kgo.SoftwareNameAndVersion("quorate", softwareVersion(cli.Version())),
		kgo.DialTimeout(min(c.Timeout, 10*time.Second)),
		kgo.RequestTimeoutOverhead(min(max(c.Timeout, time.Second), 10*time.Second)),
		kgo.RetryTimeout(c.Timeout),
		kgo.MetadataMinAge(100 * time.Millisecond),
	}, opts...)...)
	if err != nil {
		return nil, cli.Usagef("--bootstrap %s: %w", strings.Join(c.Bootstrap, ","), err)
	}
	return client, nil
}

// seeds returns the bootstrap addresses without blanks. The client library would take an empty one for localhost.
func (c *Connection) seeds() (addresses []string) {
	for _, addr := range c.Bootstrap {
		if addr = strings.TrimSpace(addr); addr != "" {
			addresses = append(addresses, addr)
		}
	}
	return addresses
}

// check reports invalid flags. An address may omit the port.
func (c *Connection) check() error {
	if c.Timeout <= 0 {
		return cli.Usagef("--timeout is %v; it must be positive", c.Timeout)
	}
	if len(c.seeds()) == 0 {
		return cli.Usagef("--bootstrap is empty (example: %s)", cli.DefaultBootstrap)
	}
	for _, addr := range c.seeds() {
		_, port, err := net.SplitHostPort(addr)
		if err != nil {
			continue // no port; leave validation to the client library
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return cli.Usagef("--bootstrap %s has no port between 1 and 65535 (example: %s)", addr, cli.DefaultBootstrap)
		}
	}
	return nil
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
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		return c.Unreachable(err)
	}
	err = f(ctx, client)
	if errors.Is(err, context.DeadlineExceeded) {
		return failure.New(fmt.Sprintf("the cluster at %s did not answer within %v", strings.Join(c.Bootstrap, ", "), c.Timeout), err)
	}
	return err
}

// Unreachable says which addresses did not answer, and what to check.
func (c *Connection) Unreachable(err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	if why := cmp.Or(failure.TLSReason(err), c.Login.Reason(err)); why != "" {
		return failure.New(fmt.Sprintf("cannot connect to %s: %s", strings.Join(c.Bootstrap, ", "), why), err)
	}
	return failure.New(fmt.Sprintf("no broker answers at %s: %s; is it running, and is --bootstrap right?", strings.Join(c.Bootstrap, ", "), failure.Reason(err)), err)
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
