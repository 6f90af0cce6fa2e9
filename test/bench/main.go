// Command bench measures Quorate beside Apache Kafka on this machine, and prints one table. It never fails
// because of a figure. Run it with "make bench"; docs/performance.md explains the options and the method.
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
	"syscall"
	"time"

	"github.com/quorate/quorate/test/network"
)

// A part of the benchmark yields some rows of the table.
type part struct {
	name string
	run  func(context.Context, *runner) ([]row, error)
}

var parts = []part{
	{"one-node", applications(1, oneNodeLoads)},
	{"three-nodes", applications(3, threeNodeLoads)},
	{"java-client", javaDefaults},
	{"distance-zones", acrossZones},
	{"distance-regions", acrossRegions},
	{"share-groups", shareGroups},
	{"first-record", firstRecord},
	{"growth-topics", changeCost},
	{"growth-partitions", recordCost},
	{"growth-mirrored", mirroredRecordCost},
	{"mirror-backlog", mirrorBacklog},
	{"backup", backupCosts},
	{"tiered-writes", withStore(tieredWrites)},
	{"tiered-reads", withStore(tieredReads)},
	{"tiered-moves", withStore(tieredMoves)},
	{"tiered-topics", allTiered(changeCost)},
	{"tiered-partitions", allTiered(recordCost)},
	{"memory", idleMemory},
	{outagesPart, outages},
	{"transactions", transactionCost},
	{"security", securityCost},
	{"consensus-loads", consensusLoads},
	{"consensus-idle", consensusIdle},
	{"console-pages", consoleTimes},
	{"console-search", consoleSearch},
	{"console-memory", consoleMemory},
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	r := &runner{log: os.Stderr, loads: regexp.MustCompile(""), baselineLoads: regexp.MustCompile(""), syncingLoads: regexp.MustCompile("")}
	only := regexp.MustCompile("")
	flag.StringVar(&r.binary, "binary", "bin/quorate", "the program to measure")
	flag.Func("baseline", "another build to run the loads on; may be repeated", func(path string) error {
		path, err := executable(path)
		r.baselines = append(r.baselines, path)
		return err
	})
	flag.StringVar(&r.backend, "backend", "etcd-raft", "the backend that keeps the metadata")
	flag.StringVar(&r.kafka, "kafka", "", "the class path of Apache Kafka's broker (make bench fetches it)")
	flag.StringVar(&r.mirrorMaker, "mirror-maker", "", "the class path of MirrorMaker 2 (make bench fetches it)")
	flag.IntVar(&r.rounds, "rounds", 3, "the number of turns that each server gets")
	flag.TextVar(only, "only", only, "run only the parts whose names match this pattern")
	flag.TextVar(r.loads, "loads", r.loads, "run only the loads whose names match this pattern")
	flag.TextVar(r.baselineLoads, "baseline-loads", r.baselineLoads, "run the baselines only on the loads whose names match this pattern")
	flag.TextVar(r.syncingLoads, "syncing-loads", r.syncingLoads, "run a Kafka that syncs only on the loads whose names match this pattern")
	flag.DurationVar(&turnTime, "turn", turnTime, "how long each turn of a load lasts")
	flag.DurationVar(&r.kafkaWarmup, "warmup", time.Minute, "how long Kafka runs before it is measured")
	flag.StringVar(&r.profiles, "profiles", "", "save CPU profiles of Quorate's first node in this directory")
	flag.DurationVar(&r.faultTime, "fault-time", 30*time.Second, "how long each fault of the part outages lasts")
	flag.StringVar(&r.kafkaOutages, "kafka-outages", "", "keep Kafka's outages in this file, and measure only those that it lacks")
	flag.IntVar(&r.backupMegabytes, "backup-megabytes", 1000, "how much the part backup copies")
	dir := flag.String("dir", "", "where to put the data (default: the temporary directory)")
	flag.Parse()
	if turnTime < time.Second || turnTime > patience/2 {
		return fmt.Errorf("-turn must be between 1s and %v, not %v", patience/2, turnTime)
	}
	if only.MatchString(outagesPart) {
		r.site, r.noSite = network.Enter()
	}

	var err error
	if r.binary, err = executable(r.binary); err != nil {
		return fmt.Errorf("%w (build it with: make build)", err)
	}
	if r.scratch, err = os.MkdirTemp(*dir, "quorate-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.scratch)
	var rows []row
	var errs []error
	for _, p := range parts {
		if !only.MatchString(p.name) || ctx.Err() != nil {
			continue
		}
		fmt.Fprintln(r.log, "==", p.name)
		measured, err := p.run(ctx, r)
		rows = append(rows, measured...)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", p.name, err))
		}
	}
	return errors.Join(append(errs, printTable(os.Stdout, rows, r.columns()))...)
}

// executable returns the absolute path of a program that exists.
func executable(path string) (string, error) {
	if _, err := os.Stat(path); err != nil {
		return "", err
	}
	return filepath.Abs(path)
}
