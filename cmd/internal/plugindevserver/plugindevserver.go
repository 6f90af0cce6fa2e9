package plugindevserver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/internal/pluginstorecleanup"
	"github.com/quorate/quorate/cmd/internal/tempdir"
	"github.com/quorate/quorate/cmd/lab"
)

// Described is the part of a plugin's description that the development cluster needs.
type Described struct {
	Name, Version string
	MaxMembers    uint32 // 0: unspecified
	Topics        bool   // its description allows it to carry topics
	OnStore       bool   // an external store keeps its logs
}

// Config says what to run.
type Config struct {
	Dir      string      // directory of the plugin's main package
	Quorate  string      // the executable of the broker
	Command  string      // the name by which the user runs it
	Nodes    int         // 0: three, or as many as the plugin supports if that is fewer
	Plugin   lab.Section // the arguments, variables and options of every build
	LogLevel string      // for nodes and plugins
	Fresh    bool        // a new build begins without data
	// StartTimeout is how long a build may take to start; 0: the default.
	StartTimeout time.Duration
	// Describe starts an executable as a broker does and returns its description.
	Describe func(ctx context.Context, path string) (Described, error)
	Out      io.Writer // receives messages and the nodes' logs
}

// Run builds and runs the plugin until ctx ends, and leaves nothing behind, even if
// this process is killed.
func Run(ctx context.Context, cfg Config) (err error) {
	if err := (module{cfg.Dir}).check(ctx); err != nil {
		return err
	}
	folder, err := tempdir.Enter("quorate-plugin-run-")
	if err != nil {
		return err
	}
	out := &lines{w: cfg.Out}
	b := &bench{cfg: cfg, module: module{cfg.Dir}, dir: folder.Dir, mark: folder.Env(), out: out, ends: make(chan *lab.Node, 1)}
	defer func() {
		b.stop()
		if b.cluster != nil {
			err = errors.Join(err, b.cluster.Close())
		}
		err = errors.Join(err, folder.Remove())
	}()
	if b.saves, err = newSaves(); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return b.saves.run(ctx) })
	g.Go(func() error { return b.run(ctx) })
	return g.Wait()
}

// bench is the state of one Run. Only its goroutine touches it.
type bench struct {
	cfg    Config
	module module
	dir    string
	mark   string // environment entry that marks processes for cleanup
	out    *lines
	saves  *saves

	plugin  executable // what the nodes run
	nodes   []*lab.Node
	cluster *lab.Cluster       // nil before the first build
	ends    chan *lab.Node     // nodes that exited unexpectedly
	waiting context.CancelFunc // ends the wait for the current nodes
	watches sync.WaitGroup
}

func (b *bench) run(ctx context.Context) error {
	for {
		b.out.say("building %s", b.cfg.Dir)
		if err := b.rebuild(ctx); err != nil && ctx.Err() == nil {
			b.out.say("%v", err)
			b.out.say("%s; it will be rebuilt when a file is saved", b.remains())
		}
		if !b.awaitSave(ctx) {
			return nil
		}
	}
}

// awaitSave returns false when ctx has ended.
func (b *bench) awaitSave(ctx context.Context) bool {
	for {
		select {
		case <-b.saves.saved:
			return true
		case n := <-b.ends:
			b.out.say("node %d exited (%s); see its last output above; save a file to start it again", n.ID, n.Ending())
		case <-ctx.Done():
			return false
		}
	}
}

func (b *bench) remains() string {
	if len(b.nodes) == 0 {
		return "no node is running yet"
	}
	return "the nodes keep running"
}

// rebuild builds the plugin and starts the nodes with it. On an error the nodes keep running the
// previous build.
func (b *bench) rebuild(ctx context.Context) error {
	// Watch first, so that saves during the build are not missed.
	dirs, err := b.module.sources(ctx)
	if err == nil {
		err = b.saves.watch(dirs)
	}
	if err != nil {
		return err
	}
	built, err := b.module.build(ctx, b.dir)
	if err != nil {
		return err
	}
	if built == b.plugin && b.allRunning() {
		b.out.say("nothing has changed")
		return nil
	}
	d, err := b.cfg.Describe(ctx, built.path)
	if err == nil {
		err = b.checkSize(d)
	}
	if err != nil {
		return errors.Join(err, b.forget(built))
	}
	if b.nodes == nil {
		if b.cluster, err = b.newCluster(b.count(d)); err != nil {
			return errors.Join(err, b.forget(built))
		}
		b.nodes = b.cluster.Nodes()
	}
	b.out.say("%s %s: %s", d.Name, d.Version, b.starting())
	b.stop()
	former := b.plugin
	if err := b.start(ctx, built, d); err != nil {
		return err
	}
	return b.forget(former)
}

// forget removes an executable that no node runs.
func (b *bench) forget(e executable) error {
	if e.path == "" || e == b.plugin {
		return nil
	}
	return os.Remove(e.path)
}

// checkSize refuses a build that cannot have as many members as there are nodes.
func (b *bench) checkSize(d Described) error {
	if nodes := max(len(b.nodes), b.cfg.Nodes); d.MaxMembers != 0 && int(d.MaxMembers) < nodes {
		return fmt.Errorf("%d nodes need as many members, but %s supports only %d (max_members): run again with --nodes %[3]d", nodes, d.Name, d.MaxMembers)
	}
	return nil
}

func (b *bench) count(d Described) int {
	switch {
	case b.cfg.Nodes > 0:
		return b.cfg.Nodes
	case d.MaxMembers == 0:
		return 3
	default:
		return min(3, int(d.MaxMembers))
	}
}

func (b *bench) starting() string {
	what := "starting"
	if b.plugin != (executable{}) {
		what = "restarting"
	}
	if len(b.nodes) == 1 {
		return what + " one node"
	}
	return fmt.Sprintf("%s %d nodes", what, len(b.nodes))
}

func (b *bench) allRunning() bool {
	return !slices.ContainsFunc(b.nodes, func(n *lab.Node) bool { return !n.Running() })
}

// start starts every node with a plugin, and reports when they are ready.
func (b *bench) start(ctx context.Context, plugin executable, d Described) error {
	if b.cfg.Fresh && b.cluster.Ended != nil {
		if err := b.cluster.Ended(b.cluster); err != nil { // the previous build may be too broken for that
			b.out.say("%v", err)
		}
	}
	if d.OnStore {
		b.cluster.Ended = pluginstorecleanup.ClearStores
	}
	b.plugin = plugin
	ctx, b.waiting = context.WithCancel(ctx)
	for _, n := range b.nodes {
		if b.cfg.Fresh {
			if err := os.RemoveAll(n.DataDir()); err != nil {
				return err
			}
		}
		if err := configure(n, plugin, b.cfg.Plugin, b.cfg.LogLevel); err != nil {
			return err
		}
		n.Output = b.out.prefixed(fmt.Sprintf("node %d | ", n.ID))
		if err := n.Start(); err != nil {
			return err
		}
		b.watches.Go(func() { b.watchEnd(ctx, n) })
	}
	b.watches.Go(func() { b.reportReady(ctx, d) })
	return nil
}

func (b *bench) watchEnd(ctx context.Context, n *lab.Node) {
	if <-n.Watch(ctx, func() {}) {
		select {
		case b.ends <- n:
		case <-ctx.Done():
		}
	}
}

func (b *bench) reportReady(ctx context.Context, d Described) {
	var addresses []string
	for _, n := range b.nodes {
		if n.AwaitReady(ctx) != nil {
			return // its exit is reported, or the nodes have been replaced
		}
		addresses = append(addresses, n.Client)
	}
	at := strings.Join(addresses, ",")
	create := ""
	if d.Topics { // so that the records pass through the plugin too
		replicas := 3
		if len(b.nodes) < replicas {
			replicas = 1 // a backend does not replicate to two
		}
		create = fmt.Sprintf("  %s topic create quickstart --replicas %d --config quorate.replication=%s -b %s\n",
			b.cfg.Command, replicas, nameForTopics(d.Name), at)
	}
	b.out.say("ready on %s. In another terminal:\n\n%[4]s  echo hello | %[2]s produce quickstart -b %[1]s\n  %[2]s consume quickstart -o start -e -b %[1]s\n\nSave a file in %[3]s to rebuild; Ctrl-C to quit.\n",
		at, b.cfg.Command, b.cfg.Dir, create)
}

// stop stops all nodes concurrently.
func (b *bench) stop() {
	if b.waiting != nil {
		b.waiting()
	}
	b.watches.Wait()
	select {
	case <-b.ends: // it exited on its own and will be restarted
	default:
	}
	var stopping sync.WaitGroup
	for _, n := range b.nodes {
		stopping.Go(func() {
			if err := stopNode(n); err != nil {
				b.out.say("%v", err)
			}
		})
	}
	stopping.Wait()
}

// lines merges the output of several writers, keeping lines intact.
type lines struct {
	mu sync.Mutex
	w  io.Writer
}

// say prints a message of this package, set apart from the logs.
func (l *lines) say(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(l.w, "--- "+format+"\n", args...)
}

// prefixed returns a writer that puts a prefix before each line.
func (l *lines) prefixed(prefix string) io.Writer { return &prefixed{lines: l, prefix: prefix} }

// maxLine limits how much of an unterminated line is buffered.
const maxLine = 64 << 10

type prefixed struct {
	lines  *lines
	prefix string
	rest   []byte // an unterminated line
}

func (p *prefixed) Write(b []byte) (int, error) {
	p.rest = append(p.rest, b...)
	for {
		line, rest, found := bytes.Cut(p.rest, []byte("\n"))
		if !found && len(p.rest) < maxLine {
			return len(b), nil
		}
		p.lines.mu.Lock()
		_, err := fmt.Fprintf(p.lines.w, "%s%s\n", p.prefix, line)
		p.lines.mu.Unlock()
		if err != nil {
			return len(b), err
		}
		p.rest = rest
	}
}
