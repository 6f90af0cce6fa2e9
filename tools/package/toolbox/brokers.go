package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// adminTimeout is Kafka's default.api.timeout.ms. Steps in compose files rely on it to wait for the broker's start.
const adminTimeout = time.Minute

// connection holds the flags with which Kafka's tools find a cluster.
type connection struct {
	options options
	servers string
	config  string
}

func (o options) connection(configFlag, configLetter string) *connection {
	conn := &connection{options: o}
	o.StringVarP(&conn.servers, "bootstrap-server", "b", "", "")
	o.StringVarP(&conn.config, configFlag, configLetter, "", "")
	return conn
}

// use waits until a number of brokers are registered, and then calls f. With no brokers to wait for, it calls f at once.
func (conn *connection) use(limit time.Duration, brokers int, f func(context.Context, *kadm.Client) error) error {
	if conn.config != "" {
		return conn.options.unsupported("%s is not read; for TLS or a login, use quorate probe or quorate topic", conn.config)
	}
	if conn.servers == "" {
		return conn.options.unsupported("--bootstrap-server is missing")
	}
	var seeds []string
	for server := range strings.SplitSeq(conn.servers, ",") {
		if _, address, ok := strings.Cut(server, "://"); ok { // a listener's name, which Kafka's clients skip too
			server = address
		}
		seeds = append(seeds, strings.TrimSpace(server))
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.ClientID(conn.options.call.name), kgo.MetadataMinAge(retryPause))
	if err != nil {
		return conn.options.unsupported("--bootstrap-server: %v", err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	err = retry(ctx, func() error { return hasBrokers(ctx, client, brokers) }, func(error) bool { return brokers > 0 })
	if err != nil {
		return fmt.Errorf("the cluster at %s is not ready: %w", conn.servers, err)
	}
	return f(ctx, kadm.NewClient(client))
}

func hasBrokers(ctx context.Context, client *kgo.Client, want int) error {
	if err := client.Ping(ctx); err != nil {
		return err
	}
	brokers, err := kadm.NewClient(client).ListBrokers(ctx)
	if err == nil && len(brokers) < want {
		return fmt.Errorf("it has %d of %d brokers", len(brokers), want)
	}
	return err
}

func kafkaAPIVersions(c call) error {
	o := c.options("--bootstrap-server HOST:PORT")
	conn := o.connection("command-config", "")
	if err := o.parse(0, 0); err != nil {
		return err
	}
	return conn.use(adminTimeout, 0, func(ctx context.Context, admin *kadm.Client) error {
		brokers, err := admin.ListBrokers(ctx)
		if err != nil {
			return err
		}
		versions, err := admin.ApiVersions(ctx)
		if err != nil {
			return err
		}
		// As in Kafka, a broker that cannot be reached at its advertised address is reported, and is no failure. That
		// address is often a published port, which a health check inside the container cannot reach.
		for _, b := range brokers {
			rack := "null"
			if b.Rack != nil {
				rack = *b.Rack
			}
			if err := c.println(fmt.Sprintf("%s:%d (id: %d rack: %s) -> %s", b.Host, b.Port, b.NodeID, rack, formatVersions(versions[b.NodeID]))); err != nil {
				return err
			}
		}
		return nil
	})
}

func formatVersions(v kadm.BrokerApiVersions) string {
	if v.Err != nil {
		return "ERROR: " + v.Err.Error()
	}
	var lines []string
	v.EachKeySorted(func(key, oldest, newest int16) {
		lines = append(lines, fmt.Sprintf("\t%s(%d): %d to %d", kmsg.NameForKey(key), key, oldest, newest))
	})
	return "(\n" + strings.Join(lines, ",\n") + "\n)"
}

func kafkaCluster(c call) error {
	o := c.options("cluster-id --bootstrap-server HOST:PORT")
	conn := o.connection("config", "c")
	if err := o.parse(1, 1); err != nil {
		return err
	}
	if o.Arg(0) != "cluster-id" {
		return o.unsupported("unknown command %q", o.Arg(0))
	}
	return conn.use(adminTimeout, 1, func(ctx context.Context, admin *kadm.Client) error {
		m, err := admin.BrokerMetadata(ctx)
		if err != nil {
			return err
		}
		return c.println("Cluster ID:", m.Cluster)
	})
}

// cub is Confluent's tool for waiting.
func cub(c call) error {
	o := c.options("kafka-ready -b HOST:PORT BROKERS SECONDS")
	conn := o.connection("config", "c")
	if err := o.parse(3, 3); err != nil {
		return err
	}
	if o.Arg(0) != "kafka-ready" {
		return o.unsupported("unknown command %q", o.Arg(0))
	}
	brokers, err := strconv.Atoi(o.Arg(1))
	if err != nil {
		return o.unsupported("%q is not a number of brokers", o.Arg(1))
	}
	limit, err := seconds(o.Arg(2))
	if err != nil {
		return o.unsupported("%v", err)
	}
	return conn.use(limit, brokers, func(context.Context, *kadm.Client) error { return nil })
}

// explain prefers a broker's own message to the general text of its error code.
func explain(err error, message string) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok && message != "" {
		return fmt.Errorf("%s (%s)", message, code.Message)
	}
	return err
}
