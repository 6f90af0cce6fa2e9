package main

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

// connection holds the flags of every command that talks to a cluster.
type connection struct {
	bootstrap []string
	timeout   time.Duration
	tls       tlsFlags
	login     loginFlags
}

func (c *connection) register(cmd *cobra.Command) {
	servers := strings.Split(envOr(cli.BootstrapVariable, cli.DefaultBootstrap), ",")
	cmd.PersistentFlags().StringSliceVarP(&c.bootstrap, "bootstrap", "b", servers, "`addresses` of one or more brokers (environment: "+cli.BootstrapVariable+")")
	cmd.PersistentFlags().DurationVar(&c.timeout, "timeout", 30*time.Second, "how long to wait for the cluster")
	c.tls.register(cmd)
	c.login.register(cmd)
}

func envOr(name, fallback string) string {
	if v := os.Getenv(name); v != "" {
		return v
	}
	return fallback
}

// client creates a client with the common options plus opts. Nothing is
// dialed yet.
func (c *connection) client(opts ...kgo.Opt) (*kgo.Client, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	secure, err := c.tls.config()
	if err != nil {
		return nil, err
	}
	if secure != nil {
		opts = append(opts, kgo.DialTLSConfig(secure))
	}
	mechanisms, err := c.login.mechanisms(secure != nil)
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.seeds()...),
		kgo.SASL(mechanisms...),
		kgo.ClientID("quorate-cli"),
		kgo.SoftwareNameAndVersion("quorate", softwareVersion(cli.Version())),
		kgo.DialTimeout(min(c.timeout, 10*time.Second)),
		kgo.RequestTimeoutOverhead(min(max(c.timeout, time.Second), 10*time.Second)),
		kgo.RetryTimeout(c.timeout),
		kgo.MetadataMinAge(100 * time.Millisecond),
	}, opts...)...)
	if err != nil {
		return nil, cli.Usagef("--bootstrap %s: %w", strings.Join(c.bootstrap, ","), err)
	}
	return client, nil
}

// seeds returns the bootstrap addresses without blanks. The client library would take an empty one for localhost.
func (c *connection) seeds() (addresses []string) {
	for _, addr := range c.bootstrap {
		if addr = strings.TrimSpace(addr); addr != "" {
			addresses = append(addresses, addr)
		}
	}
	return addresses
}

// check reports invalid flags. An address may omit the port.
func (c *connection) check() error {
	if c.timeout <= 0 {
		return cli.Usagef("--timeout is %v; it must be positive", c.timeout)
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

// admin runs f with an admin client and the command's time limit.
func (c *connection) admin(cmd *cobra.Command, f func(ctx context.Context, adm *kadm.Client) error) error {
	return c.ask(cmd.Context(), f)
}

func (c *connection) ask(ctx context.Context, f func(ctx context.Context, adm *kadm.Client) error) error {
	return c.withClient(ctx, func(ctx context.Context, client *kgo.Client) error { return f(ctx, kadm.NewClient(client)) })
}

// withClient connects to the cluster and runs f with the client and the command's time limit.
func (c *connection) withClient(ctx context.Context, f func(ctx context.Context, client *kgo.Client) error) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		return c.unreachable(err)
	}
	err = f(ctx, client)
	if errors.Is(err, context.DeadlineExceeded) {
		return &explainedError{fmt.Sprintf("the cluster at %s did not answer within %v", strings.Join(c.bootstrap, ", "), c.timeout), err}
	}
	return err
}

// retryPause is the interval at which a command asks again while a leader or coordinator is being replaced.
const retryPause = 200 * time.Millisecond

// untilAvailable repeats f, which must be idempotent, while it fails for lack of a broker. If ctx ends first, it
// returns that failure.
func untilAvailable(ctx context.Context, f func() error) error {
	tick := time.NewTicker(retryPause)
	defer tick.Stop()
	var last error
	for {
		err := f()
		if err != nil && ctx.Err() != nil {
			return cmp.Or(last, err)
		}
		if !isUnavailable(err) {
			return err
		}
		last = err
		select {
		case <-tick.C:
		case <-ctx.Done():
			return last
		}
	}
}

// isUnavailable reports whether err comes from a broker that is down, or from a role that is moving to another broker.
func isUnavailable(err error) bool {
	if err == nil || errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID) {
		return false
	}
	op, network := errors.AsType[*net.OpError](err)
	return network && op.Op == "dial" || kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err)
}

// unreachable says which addresses did not answer, and what to check.
func (c *connection) unreachable(err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	if why := cmp.Or(tlsReason(err), c.login.reason(err)); why != "" {
		return &explainedError{fmt.Sprintf("cannot connect to %s: %s", strings.Join(c.bootstrap, ", "), why), err}
	}
	return &explainedError{fmt.Sprintf("no broker answers at %s: %s; is it running, and is --bootstrap right?", strings.Join(c.bootstrap, ", "), reason(err)), err}
}

// partitionsOf describes the given topics, and fails if one does not exist.
func partitionsOf(ctx context.Context, adm *kadm.Client, topics ...string) (kadm.TopicDetails, error) {
	details, err := adm.ListTopicsWithInternal(ctx, topics...)
	if err != nil {
		return nil, explain(err, "")
	}
	for _, name := range topics {
		switch err := details[name].Err; {
		case !details.Has(name):
			return nil, noSuchTopic(name)
		case err != nil:
			return nil, failure("topic "+name, err)
		}
	}
	return details, nil
}

// topicID formats a topic id as Kafka's tools do.
func topicID(id kadm.TopicID) string { return base64.RawURLEncoding.EncodeToString(id[:]) }
