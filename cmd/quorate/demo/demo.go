package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/internal/tempdir"
	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

// Backends lists the backends that a demo can run on and switch between.
var Backends = []string{"etcd-raft", "hashicorp-raft"}

// Config configures a demo.
type Config struct {
	Quorate string // path of the node executable
	Backend string // one of Backends, or the path of a plugin
	// Replication is what replicates the topic: like Backend, or lab.ISR. Empty means lab.ISR.
	Replication string
	Distance    netdelay.Layout
	// Flags say how plugins are started.
	Flags plugincatalog.Flags
	// Describe starts a plugin to ask for its description.
	Describe func(ctx context.Context, launch plugincatalog.Launch) (Plugin, error)
	In       io.Reader
	Out      io.Writer
	Terminal bool // In and Out are a terminal: the view is redrawn in place
}

// Help describes the commands.
const Help = "kill N · pause N · partition N · cut N M · block N · hang N · heal · restart N · switch BACKEND · replicate BACKEND · help · quit"

// Manual explains the commands.
const Manual = `  kill N             end node N with SIGKILL
  pause N            freeze node N, like a suspended machine
  partition N        cut node N off from the others; clients still reach it
  cut N M            drop what node N sends to node M, but not the reverse
  block N            drop the connections to the cluster port of node N, like a firewall
  hang N             let the disk of node N hang: no sync returns (Linux only)
  heal               resume and reconnect all nodes, and mend their disks
  restart N          start node N, after stopping it gracefully if it runs
  switch BACKEND     move the metadata to etcd-raft, hashicorp-raft, or the path of your own plugin
  replicate BACKEND  move the topic to such a backend, or to isr (in-sync replicas)
  quit               stop the nodes and remove their data`

// errQuit ends a demo.
var errQuit = errors.New("quit")

// Run shows a cluster until quit, the end of the input or the end of ctx.
func Run(ctx context.Context, cfg Config) (err error) {
	var stores storeUse
	cfg.Describe = stores.watching(cfg.Describe)
	first, err := findBackend(ctx, cfg, cfg.Backend)
	if err != nil {
		return err
	}
	carrier, err := findCarrier(ctx, cfg, cfg.Replication)
	if err != nil {
		return err
	}
	folder, err := tempdir.Enter("quorate-demo-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, folder.Remove()) }()
	fmt.Fprintf(cfg.Out, "starting three nodes on %s\n", first.name)
	if !cfg.Distance.IsZero() {
		fmt.Fprintln(cfg.Out, "the network has", cfg.Distance)
	}
	if carrier.name != lab.ISR {
		fmt.Fprintf(cfg.Out, "%s replicates the topic %s\n", carrier.name, topic)
	}
	c, err := startCluster(ctx, cfg, first, carrier, folder, stores.clear)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.lab.Close()) }()
	g, running := errgroup.WithContext(ctx)
	running, stop := context.WithCancel(running)
	g.Go(func() error { return c.load.Run(running) })
	g.Go(func() error {
		defer stop()
		if _, err := c.acknowledgedSince(running, time.Now()); err != nil {
			return err
		}
		if cfg.Terminal {
			return showScreen(running, cfg, c)
		}
		return printLines(running, cfg, c)
	})
	err = g.Wait()
	c.turn.Lock()
	defer c.turn.Unlock()
	_, _, total := c.load.Figures(time.Now())
	f := c.load.Broken()
	fmt.Fprintf(cfg.Out, "%d records were acknowledged and checked; %d lost, %d duplicated\n", total-c.load.Open(), f.Lost, f.Doubled)
	return err
}

func startCluster(ctx context.Context, cfg Config, first, carrier backend, folder *tempdir.Folder, ended func(*lab.Cluster) error) (*cluster, error) {
	sections := map[string]lab.Section{}
	for _, b := range []*backend{&first, &carrier} {
		var err error
		if *b, err = b.copiedTo(ctx, cfg, folder.Dir); err != nil {
			return nil, err
		}
		if b.path != "" {
			sections[b.name] = b.section()
		}
	}
	options, err := builtInOptions(ctx, cfg, first)
	if err != nil {
		return nil, err
	}
	l, err := lab.New(lab.Options{
		Binary: cfg.Quorate, Dir: folder.Dir, Backend: first.name, Sections: sections, StartTimeout: cfg.Flags.StartTimeout(),
		BackendOptions: options, WorkDir: ".", // a plugin's arguments and options may hold relative paths
		Nodes: nodes, Proxies: true, Gated: true, Distance: cfg.Distance, Env: []string{folder.Env()}, Ended: ended,
	})
	if err != nil {
		return nil, err
	}
	c := &cluster{cfg: cfg, lab: l, backend: first, carrier: carrier, conditions: map[int]condition{}, resume: map[int]func() error{}, isolated: map[int]condition{}}
	if carrier.path != "" {
		c.carriers++
	}
	for _, n := range l.Nodes() {
		c.conditions[n.ID] = up
	}
	starting, cancel := context.WithTimeout(ctx, 2*outageTimeout)
	defer cancel()
	err = l.Start(starting)
	if err == nil {
		err = l.CreateTopic(starting, l.Node(1), topic, partitions, nodes, map[string]*string{lab.ReplicationSetting: &carrier.name})
	}
	if err == nil {
		c.load, err = verifiableload.New(verifiableload.Config{Bootstrap: l.Bootstrap(), Topic: topic, Partitions: partitions, Rate: rate})
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the demo's cluster: %w\n%s", err, l.Logs(10)), l.Close())
	}
	return c, nil
}

// do runs one command line and returns a sentence describing the result.
func (c *cluster) do(ctx context.Context, line string) (string, error) {
	c.turn.Lock()
	defer c.turn.Unlock()
	if err := ctx.Err(); err != nil {
		return "", err
	}
	words := strings.Fields(strings.ToLower(line))
	if len(words) == 0 {
		return "", nil
	}
	onNode := map[string]func(context.Context, int) (string, error){
		"kill": c.kill, "pause": c.pause, "partition": c.partition, "block": c.block, "hang": c.hang, "restart": c.restart,
	}
	command, args := words[0], words[1:]
	typed := strings.TrimSpace(line)[len(strings.Fields(line)[0]):] // a path keeps its case and blanks
	switch {
	case onNode[command] != nil:
		if len(args) != 1 {
			return "", fmt.Errorf("%s which node? For instance: %s 2", command, command)
		}
		node, err := c.parseNode(args[0])
		if err != nil {
			return "", err
		}
		return onNode[command](ctx, node)
	case command == "cut":
		if len(args) != 2 {
			return "", errors.New("cut from which node to which? For instance: cut 1 2")
		}
		from, fromErr := c.parseNode(args[0])
		to, toErr := c.parseNode(args[1])
		if err := cmp.Or(fromErr, toErr); err != nil {
			return "", err
		}
		return c.cut(ctx, from, to)
	case command == "heal" && len(args) == 0:
		return c.heal(ctx)
	case command == "switch":
		if len(args) == 0 {
			return "", fmt.Errorf("switch to which backend? %s, or the path of a plugin", strings.Join(Backends, ", "))
		}
		to, err := findBackend(ctx, c.cfg, typed)
		if err != nil {
			return "", err
		}
		return c.switchTo(ctx, to)
	case command == "replicate":
		if len(args) == 0 {
			return "", fmt.Errorf("replicate the topic with what? %s, %s, or the path of a plugin", lab.ISR, strings.Join(Backends, ", "))
		}
		to, err := findCarrier(ctx, c.cfg, typed)
		if err != nil {
			return "", err
		}
		return c.replicateWith(ctx, to)
	case command == "help" || command == "?":
		return "the commands:\n" + Manual, nil
	case (command == "quit" || command == "exit") && len(args) == 0:
		return "", errQuit
	default:
		return "", fmt.Errorf("unknown command %q; the commands are: %s", line, Help)
	}
}

func (c *cluster) parseNode(word string) (int, error) {
	node, err := strconv.Atoi(word)
	if err != nil || c.lab.Node(node) == nil {
		return 0, fmt.Errorf("there is no node %s; the nodes are 1, 2 and 3", word)
	}
	return node, nil
}
