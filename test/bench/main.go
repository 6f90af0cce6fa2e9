// Command bench measures the broker and its consensus backends on this machine, and prints the results
// next to their targets. It never fails because of a figure. Run it with "make bench";
// docs/performance.md explains the options and the method.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	node "github.com/quorate/quorate/cmd/quorate/server"
)

func main() {
	serveIfPlugin(os.Args[1:])
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		stop()
		os.Exit(1) //nolint:gocritic // stop was called
	}
}

func run(ctx context.Context) error {
	r := &runner{log: os.Stderr, loads: regexp.MustCompile("")}
	var only, into, from, serve string
	flag.StringVar(&r.binary, "binary", "bin/quorate", "the program to measure")
	flag.StringVar(&r.baseline, "baseline", "", "an earlier quorate binary to compare with")
	flag.StringVar(&r.backend, "backend", "etcd-raft", "the consensus backend for rows that do not compare backends")
	flag.StringVar(&r.scratch, "dir", "", "directory for data (default: a temporary directory)")
	flag.StringVar(&r.kafka, "kafka", "", "the class path of Apache Kafka's broker, to compare with (make bench fetches it)")
	flag.BoolVar(&r.full, "full", false, "run longer turns, and more of them")
	flag.StringVar(&only, "only", "", "run only the rows whose group/name matches this pattern")
	flag.StringVar(&into, "json", "", "also save the results in this file, keeping other rows from earlier runs")
	flag.BoolVar(&r.noBallast, "no-ballast", false, "do not fill the page cache before each run; use this on a physical machine")
	flag.StringVar(&r.profiles, "profiles", "", "save a CPU profile of the broker for each load in this directory")
	flag.StringVar(&from, "from", "", "measure nothing; print the figures of this file")
	flag.TextVar(r.loads, "loads", r.loads, "compare with Kafka only under the loads that match this pattern")
	flag.StringVar(&serve, "serve-minimal", "", "internal: run this variant of the minimal broker in -dir")
	flag.Parse()
	if serve != "" {
		if err := node.RelaxTimers(); err != nil {
			fmt.Fprintln(os.Stderr, "the minimal broker needs more CPU without the timer slack:", err)
		}
		return serveMinimal(ctx, serve, r.scratch, wrapBytes, os.Stdin, os.Stdout)
	}
	if from != "" {
		rep, err := readReport(from)
		if err != nil {
			return err
		}
		return rep.print(os.Stdout)
	}
	pattern, err := regexp.Compile(only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	if r.profiles != "" {
		if err := os.MkdirAll(r.profiles, 0o755); err != nil {
			return err
		}
	}
	if err := r.prepare(ctx); err != nil {
		return err
	}
	defer r.close()
	rep, err := newReport(into, r.full)
	if err != nil {
		return err
	}
	var errs []error
	for _, row := range rows {
		if !pattern.MatchString(row.group+"/"+row.name) || ctx.Err() != nil {
			continue
		}
		fmt.Fprintf(r.log, "== %s/%s\n", row.group, row.name)
		others, err := awaitQuiet(ctx, busy)
		if err != nil {
			return err
		}
		if others > tooBusy {
			fmt.Fprintf(r.log, "other processes are using %.0f %% of the CPU\n", 100*others)
		}
		r.row = fileName(row.name)
		figures, err := row.run(ctx, r)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s/%s: %w", row.group, row.name, err))
			fmt.Fprintf(r.log, "%s/%s: %v\n", row.group, row.name, err)
			if len(figures) == 0 && ctx.Err() == nil {
				figures = []figure{judged(row.name, "", "failed: "+lastLine(err), false, nil)}
			}
		}
		if err := rep.add(row, others, figures); err != nil {
			return err
		}
	}
	if err := rep.print(os.Stdout); err != nil {
		return err
	}
	return errors.Join(append(errs, ctx.Err())...)
}

// row is one or several lines of the table.
type row struct {
	group, name string
	run         func(context.Context, *runner) ([]figure, error)
}

// fileName turns a row's name into a part of a file name.
var fileName = strings.NewReplacer(" ", "-", ",", "", "/", "-").Replace

var rows = []row{
	{"targets", "floor", floor},
	{"targets", "one node", oneNodeTargets},
	{"targets", "three nodes", threeNodeTargets},
	{"targets", "failover", failover},
	{"targets", "idle partitions", pluginKilledBesideIdle},
	{"targets", "start", start},
	{"targets", "baseline", besideBaseline},
	{"growth", "topics", changeCost},
	{"growth", "partitions", recordCost},
	{"one node", "produce 1 KB, 12 partitions", produceTwelve},
	{"one node", "produce 1 KB, records made", produceMade},
	{"one node", "produce 100 B, 12 partitions", produceSmall},
	{"one node", "produce 1 KB, 1 partition", producePartitions(1)},
	{"one node", "produce 1 KB, 1000 partitions", producePartitions(1000)},
	{"one node", "produce 1 KB, 10000 partitions", producePartitions(10_000)},
	{"one node", "consume 1 KB", consume},
	{"one node", "latency, 12 partitions", latency(12)},
	{"one node", "latency, 1 partition", latency(1)},
	{"one node", "latency, 1000 partitions", latency(1000)},
	{"one node", "latency, 10000 partitions", latency(10_000)},
	{"one node", "security", securityCost},
	{"one node", "recovery", recovery},
	{"three nodes", "produce 1 KB, RF 3", produceReplicated},
	{"three nodes", "latency, RF 3", latencyReplicated},
	{"three nodes", "transactions, no fsync", transactions("os")},
	{"three nodes", "transactions, fsync", transactions("always")},
	{"consensus", "hop", hop},
	{"consensus", "commit", commit},
	{"consensus", "plugin killed", pluginKilled},
}

// prepare finds the binary and its sync modes, and creates the scratch directory.
func (r *runner) prepare(ctx context.Context) (err error) {
	if r.binary, err = filepath.Abs(r.binary); err != nil {
		return err
	}
	if _, err := os.Stat(r.binary); err != nil {
		return fmt.Errorf("no quorate binary: %w (build it with: make build)", err)
	}
	if r.baseline != "" {
		if r.baseline, err = filepath.Abs(r.baseline); err != nil {
			return err
		}
		if _, err := os.Stat(r.baseline); err != nil {
			return fmt.Errorf("-baseline: %w", err)
		}
	}
	if r.scratch == "" {
		if r.scratch, err = os.MkdirTemp("", "quorate-bench-"); err != nil {
			return err
		}
		r.temporary = true
	}
	for _, mode := range []string{"os", "always"} {
		if r.accepts(ctx, mode) {
			r.modes = append(r.modes, mode)
		}
	}
	if len(r.modes) == 0 {
		r.modes = []string{""}
	}
	fmt.Fprintf(r.log, "wal.sync: %s\n", strings.Join(r.modes, ", "))
	return nil
}
