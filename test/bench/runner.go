package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/network"
)

// patience bounds a single wait.
const patience = 2 * time.Minute

// turnTime is how long a load is measured; only -turn changes it. The default covers a checkpoint interval.
var turnTime = 5 * time.Second

// runner holds the options, and starts servers.
type runner struct {
	binary    string
	baselines []string
	backend   string
	kafka     string // class path of Apache Kafka's broker, or empty
	rounds    int
	loads     *regexp.Regexp
	profiles  string // directory for CPU profiles, or empty
	scratch   string
	log       io.Writer

	baselineLoads *regexp.Regexp // those of loads that the baselines run too
	syncingLoads  *regexp.Regexp // likewise for a Kafka that syncs
	// kafkaWarmup is how long Kafka runs unmeasured. A JVM that is still compiling needs up to three times the CPU.
	kafkaWarmup time.Duration

	mirrorMaker string // its class path, or empty

	backupMegabytes int

	// For the parts with an object store:
	env      []string           // of Quorate's nodes
	settings map[string]*string // of new topics

	// For the part outages:
	site         *network.Site
	noSite       error // why site is nil
	faultTime    time.Duration
	kafkaOutages string // the file that keeps Kafka's figures, or empty
}

// columns returns the servers that have a column of their own in the table.
func (r *runner) columns() []string {
	if r.kafka == "" {
		return r.baselines
	}
	return append([]string{syncingKafkaName}, r.baselines...)
}

// server is a running cluster of Quorate or of Kafka.
type server struct {
	name      string // the executable, kafkaName, or a mechanism
	bootstrap []string
	pids      []int
	cluster   *lab.Cluster // nil for Kafka
	login     []kgo.Opt
	stop      func()
	started   time.Time // when its last process was started; set only for Kafka and by startDev

	settings  map[string]*string // of new topics
	mechanism string             // quorate.replication of new topics; empty: not set
}

// options returns the description of a cluster with the default settings.
func (r *runner) options(nodes int) lab.Options {
	return lab.Options{Binary: r.binary, Backend: r.backend, Nodes: nodes, Env: r.env, Kafka: map[string]any{
		"default.replication.factor": nodes, "min.insync.replicas": min(2, nodes),
		"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 3,
	}}
}

// configure creates a cluster's files without starting it.
func (r *runner) configure(opts lab.Options) (c *lab.Cluster, err error) {
	if opts.Dir, err = os.MkdirTemp(r.scratch, ""); err != nil {
		return nil, err
	}
	return lab.New(opts)
}

// start configures and starts a Quorate cluster.
func (r *runner) start(ctx context.Context, opts lab.Options) (*server, error) {
	c, err := r.configure(opts)
	if err != nil {
		return nil, err
	}
	return r.serve(ctx, c)
}

func (r *runner) serve(ctx context.Context, c *lab.Cluster) (*server, error) {
	return r.serveWith(ctx, c, c.Start)
}

func (r *runner) serveWith(ctx context.Context, c *lab.Cluster, start func(context.Context) error) (*server, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	s := &server{name: c.Binary, bootstrap: c.Bootstrap(), cluster: c, settings: r.settings, stop: func() { r.discard(c) }}
	if err := start(ctx); err != nil {
		defer s.stop()
		return nil, fmt.Errorf("%w\n%s", err, c.Logs(20))
	}
	s.pids = brokers(c)
	return s, nil
}

// brokers returns the current process ids of a cluster's brokers.
func brokers(c *lab.Cluster) (pids []int) {
	for _, n := range c.Nodes() {
		pids = append(pids, n.PID())
	}
	return pids
}

// discard stops a cluster and truncates its files. They are removed only at the end, because ext4 skips
// recently freed inodes one by one, which makes file creation forty times slower for minutes.
func (r *runner) discard(c *lab.Cluster) {
	err := c.Close()
	err = errors.Join(err, filepath.WalkDir(c.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		return os.Truncate(path, 0)
	}))
	if err != nil {
		fmt.Fprintln(r.log, "discard a cluster:", err)
	}
}

func (s *server) client(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat([]kgo.Opt{kgo.SeedBrokers(s.bootstrap...), kgo.MetadataMinAge(100 * time.Millisecond)}, s.login, opts)...)
}

type clients []*kgo.Client

// clients returns a number of clients with the same options. The caller must close them.
func (s *server) clients(count int, opts ...kgo.Opt) (all clients, err error) {
	for range count {
		client, err := s.client(append(slices.Clip(opts), kgo.DisableClientMetrics())...)
		if err != nil {
			all.close()
			return nil, err
		}
		all = append(all, client)
	}
	return all, nil
}

func (all clients) close() {
	for _, client := range all {
		client.Close()
	}
}

// admin calls do with a new admin client.
func (s *server) admin(do func(*kadm.Client) error) error {
	client, err := s.client()
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(patience.Milliseconds()))
	return do(admin)
}

// inTurns gives every variant its turns: forwards, backwards and so on, so that drift affects all alike.
func inTurns[V any](ctx context.Context, rounds int, variants []V, run func(V) error) error {
	order := slices.Clone(variants)
	for range rounds {
		for _, v := range order {
			if err := errors.Join(run(v), ctx.Err()); err != nil {
				return err
			}
		}
		slices.Reverse(order)
	}
	return nil
}
