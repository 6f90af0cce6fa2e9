package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/internal/pluginstorecleanup"
	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/core/sleep"
)

const (
	created   = 40 // topics per round
	creators  = 8
	rate      = 2000 // records per second while the cost is measured
	underLoad = 1500 * time.Millisecond
	idle      = time.Second
)

// clusterOptions describes three brokers on a contender.
func (r *run) clusterOptions(v visit, name string) lab.Options {
	contender := r.result.Contenders[v.contender]
	options := lab.Options{
		Binary: r.cfg.Quorate, Dir: v.dir(name), Backend: contender.Backend, BackendOptions: contender.launch.Options, Nodes: replicas,
		Env: []string{r.folder.Env()}, Distance: r.cfg.Distance, StartTimeout: contender.launch.StartTimeout,
		Kafka: map[string]any{"default.replication.factor": replicas, "min.insync.replicas": 2, "auto.leader.rebalance.enable": false},
	}
	if contender.Path != "" {
		options.Backend, options.External = "external", contender.Path
		options.ExternalArgs, options.ExternalEnv = contender.launch.Args, contender.launch.Env
		options.ExternalLines = contender.launch.Lines
		options.WorkDir = "." // arguments and options may hold relative paths
	}
	if contender.onStore() {
		options.Ended = pluginstorecleanup.ClearStores
	}
	if contender.InProcess {
		options.Flags = []string{"--backend-in-process"}
	}
	return options
}

func newCluster(options lab.Options) (*lab.Cluster, error) {
	if err := os.MkdirAll(options.Dir, 0o700); err != nil {
		return nil, err
	}
	return lab.New(options)
}

// startCluster starts three brokers on a contender.
func (r *run) startCluster(ctx context.Context, v visit, name string, proxies bool) (*lab.Cluster, error) {
	options := r.clusterOptions(v, name)
	options.Proxies = proxies
	c, err := newCluster(options)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := startNearFirst(ctx, c); err != nil {
		return nil, errors.Join(fmt.Errorf("start three brokers: %w\n%s", err, c.Logs(10)), c.Close())
	}
	return c, nil
}

// startNearFirst starts a far node last, so that it is not the controller in some rounds only.
func startNearFirst(ctx context.Context, c *lab.Cluster) error {
	if c.Distance.Far == 0 {
		return c.Start(ctx)
	}
	far := c.Node(netdelay.FarNode)
	if err := lab.StartNodes(ctx, far.Others()...); err != nil {
		return err
	}
	return lab.StartNodes(ctx, far)
}

// measureCluster measures three brokers on a contender.
func (r *run) measureCluster(ctx context.Context, v visit) (err error) {
	c, err := r.startCluster(ctx, v, "cluster", false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	if r.cfg.Focused {
		return r.measureOutage(ctx, v, c, killed)
	}
	perSecond, err := createTopics(ctx, c)
	if err != nil {
		return err
	}
	r.note(v, "topics", perSecond)
	if r.cfg.asks(cost) {
		if err := r.measureCost(ctx, v, c); err != nil {
			return err
		}
	}
	if r.cfg.asks(outages) {
		return r.measureOutages(ctx, v, c)
	}
	return nil
}

// createTopics returns the number of topics created per second.
func createTopics(ctx context.Context, c *lab.Cluster) (perSecond float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	client, err := lab.Client(c.Bootstrap()...)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(ctx, 1, replicas, nil, "first"); err != nil { // opens the connections
		return 0, err
	}
	begun := time.Now()
	var g errgroup.Group
	g.SetLimit(creators)
	for n := range created {
		g.Go(func() error {
			_, err := admin.CreateTopic(ctx, 1, replicas, nil, fmt.Sprintf("topic-%d", n))
			return err
		})
	}
	err = g.Wait()
	return created / time.Since(begun).Seconds(), err
}

// usageByRole returns what the nodes' "broker" and "backend" processes have used. An in-process
// backend is part of its broker.
func (r *run) usageByRole(v visit, nodes ...*lab.Node) (_ map[string]usage, err error) {
	pids := map[string][]int{}
	for _, n := range nodes {
		pids["broker"] = append(pids["broker"], n.PID())
		if r.result.Contenders[v.contender].InProcess {
			continue
		}
		plugin, err := n.PluginPID()
		if err != nil {
			return nil, err
		}
		pids["backend"] = append(pids["backend"], plugin)
	}
	used := map[string]usage{}
	for role := range pids {
		if role == "broker" {
			used[role], err = usageOf(nil, pids[role]...)
		} else {
			used[role], err = usageOf(pids[role])
		}
		if err != nil {
			return nil, err
		}
	}
	return used, nil
}

// usageDuring returns, for each role, the CPU time that a cluster uses during d and its memory afterwards. The role
// "node" is the sum of the others.
func (r *run) usageDuring(ctx context.Context, v visit, c *lab.Cluster, d time.Duration) (map[string]usage, error) {
	before, err := r.usageByRole(v, c.Nodes()...)
	if err != nil {
		return nil, err
	}
	if !sleep.For(ctx, d) {
		return nil, ctx.Err()
	}
	after, err := r.usageByRole(v, c.Nodes()...)
	used := map[string]usage{}
	for role, u := range after {
		u.cpu -= before[role].cpu
		used["node"] = usage{cpu: used["node"].cpu + u.cpu, memory: used["node"].memory + u.memory}
		if len(after) > 1 { // brokers with and without an in-process backend are not comparable
			used[role] = u
		}
	}
	return used, err
}

// measureCost measures what the processes use at idle and at a steady rate.
func (r *run) measureCost(ctx context.Context, v visit, c *lab.Cluster) error {
	used, err := r.usageDuring(ctx, v, c, idle)
	if err != nil {
		return err
	}
	for role, u := range used {
		r.note(v, "idle_"+role, 100*u.cpu.Seconds()/idle.Seconds())
	}
	return r.underLoad(ctx, v, c, "steady-load", rate, func(ctx context.Context, l *verifiableload.Load) error {
		_, _, before := l.Figures(time.Now())
		used, err := r.usageDuring(ctx, v, c, underLoad)
		if err != nil {
			return err
		}
		_, _, after := l.Figures(time.Now())
		if after == before {
			return fmt.Errorf("no record was acknowledged within %v", underLoad)
		}
		for role, u := range used {
			r.note(v, "cpu_"+role, u.cpu.Seconds()*1e6/float64(after-before))
			r.note(v, "memory_"+role, float64(u.memory)/1e6/replicas)
		}
		return nil
	})
}

// underLoad runs do while records are written to a new topic and read, and records any violated guarantees.
func (r *run) underLoad(ctx context.Context, v visit, c *lab.Cluster, topic string, rate int, do func(context.Context, *verifiableload.Load) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()
	if err := createOnController(ctx, c, topic); err != nil {
		return err
	}
	return r.whileLoaded(ctx, v, c, topic, rate, do)
}

// whileLoaded is like underLoad, for an empty topic of one partition that already exists.
func (r *run) whileLoaded(ctx context.Context, v visit, c *lab.Cluster, topic string, rate int, do func(context.Context, *verifiableload.Load) error) error {
	l, err := verifiableload.New(verifiableload.Config{Bootstrap: c.Bootstrap(), Topic: topic, Partitions: 1, Rate: rate})
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- l.Run(running) }()
	begun := time.Now()
	err = lab.Await(ctx, "the load", func(context.Context) (bool, string) {
		_, all := l.Since(begun)
		return all, "no acknowledgement"
	})
	if err == nil {
		err = do(ctx, l)
	}
	if err == nil {
		_, err = l.Settle(ctx)
	}
	if broken := l.Broken(); broken != (verifiableload.Faults{}) { // takes precedence over any later failure
		err = nil
		r.result.Faults = append(r.result.Faults, Fault{
			Contender: v.contender, Round: v.round, During: v.key(topic),
			What: fmt.Sprintf("%d acknowledged records were lost, %d were duplicated or out of order", broken.Lost, broken.Doubled),
		})
	}
	stop()
	return errors.Join(err, <-ended)
}

// createOnController creates a topic that the active controller leads. Every outage of its leader
// then includes an election in the backend; an outage of any other node would not.
func createOnController(ctx context.Context, c *lab.Cluster, topic string) error {
	controller, err := c.AwaitController(ctx)
	if err != nil {
		return err
	}
	nodes := append([]*lab.Node{controller}, controller.Others()...)
	if err := c.CreateTopicOn(ctx, topic, 1, nodes...); err != nil {
		return err
	}
	for _, n := range nodes {
		if err := n.AwaitTopic(ctx, topic, replicas); err != nil {
			return err
		}
	}
	return nil
}
