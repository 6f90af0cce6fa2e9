package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/test/lab"
)

// runner runs loads against servers that live for one run each.
type runner struct {
	binary, backend, scratch string
	baseline                 string // an earlier binary to compare with, or empty
	temporary                bool   // scratch is removed at the end
	full                     bool
	modes                    []string       // wal.sync modes that the binary supports; "" if it lacks the setting
	kafka                    string         // class path of Apache Kafka's broker, or empty
	loads                    *regexp.Regexp // selects among the loads that are compared with Kafka
	log                      io.Writer
	count                    int // directories created so far

	noBallast bool
	ballasts  int    // files created to fill the page cache
	profiles  string // directory for CPU profiles, or empty
	profiled  int
	row       string // name of the row being measured

	emptied []string // directories that are removed at the end
}

func (r *runner) close() {
	for _, dir := range r.emptied {
		os.RemoveAll(dir)
	}
	if r.temporary {
		os.RemoveAll(r.scratch)
	}
}

// choose returns the value for the quick or the full run.
func choose[T any](r *runner, quick, full T) T {
	if r.full {
		return full
	}
	return quick
}

// seconds is how long a load is measured.
func (r *runner) seconds() time.Duration { return choose(r, 3*time.Second, 8*time.Second) }

// warmup is how long a load runs before it is measured.
func (r *runner) warmup() time.Duration { return choose(r, time.Second, 3*time.Second) }

// rounds is the number of turns that each variant gets.
func (r *runner) rounds() int { return choose(r, 2, 4) }

// directory creates a directory for one run.
func (r *runner) directory() (string, error) {
	r.count++
	dir := filepath.Join(r.scratch, strconv.Itoa(r.count))
	return dir, os.MkdirAll(dir, 0o755)
}

// settings are the kafka section of a node with this wal.sync.
func settings(mode string) map[string]any {
	s := map[string]any{"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 3}
	if mode != "" {
		s["wal.sync"] = mode
	}
	return s
}

// accepts reports whether the binary supports a mode of wal.sync.
func (r *runner) accepts(ctx context.Context, mode string) bool {
	c, err := r.cluster(1, settings(mode))
	if err != nil {
		return false
	}
	defer r.discard(c)
	return exec.CommandContext(ctx, r.binary, "config", "validate", c.Node(1).ConfigFile()).Run() == nil
}

// cluster configures nodes without starting them.
func (r *runner) cluster(nodes int, kafka map[string]any) (*lab.Cluster, error) {
	return r.clusterOf(r.binary, nodes, kafka)
}

func (r *runner) clusterOf(binary string, nodes int, kafka map[string]any) (*lab.Cluster, error) {
	dir, err := r.directory()
	if err != nil {
		return nil, err
	}
	return lab.New(lab.Options{Binary: binary, Dir: dir, Backend: r.backend, Nodes: nodes, Kafka: kafka})
}

// discard stops a cluster and truncates its files. They are removed only at the end, because ext4 skips
// recently freed inodes one by one, which makes file creation forty times slower for minutes.
func (r *runner) discard(c *lab.Cluster) {
	if err := c.Close(); err != nil {
		fmt.Fprintln(r.log, "stop cluster:", err)
	}
	r.emptied = append(r.emptied, c.Dir)
	err := walkFiles(c.Dir, func(path string, info fs.FileInfo) error {
		if info.Size() == 0 {
			return nil
		}
		return os.Truncate(path, 0)
	})
	if err != nil {
		fmt.Fprintln(r.log, "truncate cluster files:", err)
	}
}

// server is the target of a load.
type server struct {
	bootstrap []string
	pids      []int
	dir       string       // data directory
	cluster   *lab.Cluster // nil for a sink
	stop      func()
}

// nullSink is the variant that is not a broker.
const nullSink = "sink"

// start starts the server of a variant. Any variant not listed here is a mode of wal.sync.
func (r *runner) start(ctx context.Context, variant string, nodes int) (*server, error) {
	if err := r.fillMemory(); err != nil {
		return nil, err
	}
	switch variant {
	case nullSink:
		return r.startSink(exec.CommandContext(ctx, r.binary, "bench", "sink", "--listen", "127.0.0.1:0"))
	case minimal, writeTwice:
		return r.startMinimal(variant, nodes)
	case baseline:
		return r.startQuorate(ctx, r.baseline, "always", nodes)
	case kafkaOS, kafkaAlways:
		return r.startKafka(ctx, variant, nodes)
	}
	return r.startQuorate(ctx, r.binary, variant, nodes)
}

func (r *runner) startQuorate(ctx context.Context, binary, mode string, nodes int) (*server, error) {
	kafka := settings(mode)
	if nodes > 1 {
		maps.Copy(kafka, map[string]any{"default.replication.factor": nodes, "min.insync.replicas": 2})
	}
	c, err := r.clusterOf(binary, nodes, kafka)
	if err != nil {
		return nil, err
	}
	starting, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := c.Start(starting); err != nil {
		fmt.Fprintln(r.log, c.Logs(20))
		r.discard(c)
		return nil, err
	}
	return &server{bootstrap: c.Bootstrap(), pids: pidsOf(c), dir: c.Dir, cluster: c, stop: func() { r.discard(c) }}, nil
}

func pidsOf(c *lab.Cluster) []int {
	var pids []int
	for _, n := range c.Nodes() {
		pids = append(pids, n.PID())
	}
	return pids
}

// startSink starts a server whose first line of output ends with its address.
func (r *runner) startSink(cmd *exec.Cmd) (*server, error) {
	cmd.Stderr = r.log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	stop := func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // killed
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		stop()
		return nil, fmt.Errorf("start a sink: %w", err)
	}
	fields := strings.Fields(line)
	return &server{bootstrap: fields[len(fields)-1:], pids: []int{cmd.Process.Pid}, stop: stop}, nil
}

// load is like runLoad, but also saves a profile if -profiles is given.
func (r *runner) load(ctx context.Context, s *server, result any, workload, topic string, args ...string) error {
	defer r.profile(ctx, s, workload, warmupOf(args))()
	return r.runLoad(ctx, s, result, workload, topic, args...)
}

// runLoad runs a workload of "quorate bench" and decodes what it measured.
func (r *runner) runLoad(ctx context.Context, s *server, result any, workload, topic string, args ...string) error {
	all := append([]string{"bench", workload, topic, "-b", strings.Join(s.bootstrap, ","), "-o", "json", "--progress", "0s", "--timeout", "2m"}, args...)
	for _, pid := range s.pids {
		all = append(all, "--server-pid", strconv.Itoa(pid))
	}
	cmd := exec.CommandContext(ctx, r.binary, all...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "QUORATE_") })
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("quorate %s: %w: %s%s", strings.Join(all, " "), err, errs.String(), firstBytes(out.String()))
	}
	return json.Unmarshal(out.Bytes(), result)
}

// warmupOf is how long a load runs until it is measured.
func warmupOf(args []string) time.Duration {
	i := slices.Index(args, "--warmup")
	if i < 0 {
		return 0
	}
	d, err := time.ParseDuration(args[i+1])
	if err != nil {
		panic(err) // the value came from Duration.String
	}
	return d
}

func firstBytes(s string) string { return s[:min(len(s), 2000)] }

// interleave gives every variant its turns: forwards, backwards and so on.
func (r *runner) interleave(ctx context.Context, variants []string, run func(variant string) error) error {
	return alternate(ctx, r.rounds(), variants, run)
}

func alternate(ctx context.Context, rounds int, variants []string, run func(variant string) error) error {
	order := slices.Clone(variants)
	for range rounds {
		for _, v := range order {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err := run(v); err != nil {
				return fmt.Errorf("%s: %w", v, err)
			}
		}
		slices.Reverse(order)
	}
	return nil
}
