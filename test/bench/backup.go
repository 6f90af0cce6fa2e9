package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab/benchload"
)

// backupTurn holds the figures of backupCosts by name.
type backupTurn struct {
	*runner
	figures map[string]samples
	dir     string
}

// backupCosts backs one node up to a directory, and restores it.
func backupCosts(ctx context.Context, r *runner) ([]row, error) {
	type size struct {
		name                string
		partitions, records int
	}
	records := r.backupMegabytes * 1_000_000 / recordBytes
	b := &backupTurn{runner: r, figures: map[string]samples{}}
	sizes := []size{{"large", usualPartitions, records}, {"small", usualPartitions, records / 10}, {"wide", 10 * usualPartitions, records / 10}}
	if err := inTurns(ctx, r.rounds, sizes, func(s size) error { return b.measure(ctx, s.name, s.partitions, s.records) }); err != nil {
		return nil, err
	}
	figure := func(name, format, ours, reference, theirs string, goal target) row {
		return row{name: name, format: format, ours: b.figures[ours], reference: reference, theirs: b.figures[theirs], target: goal}
	}
	rows := []row{
		figure(fmt.Sprintf("the first backup of %d MB: throughput", r.backupMegabytes), "%.0f MB/s", "large create", "a consumer that syncs a file", "large consume", target{atLeast: 0.7}),
		figure("its restore: throughput", "%.0f MB/s", "large restore", "a producer", "large produce", target{atLeast: 0.8}),
		figure("a backup of 10 new MB: time", "%.2f s", "large increment", "a tenth of the history", "small increment", target{atMost: 1.5}),
	}
	for _, verb := range []string{"create", "restore"} {
		for _, grown := range [][2]string{{"large", "data"}, {"wide", "partitions"}} {
			memory := figure("backup "+verb+", ten times the "+grown[1]+": memory", "%.0f MB", grown[0]+" memory "+verb, "a tenth", "small memory "+verb, target{atMost: 1.5})
			memory.limit = target{atMost: 512}
			rows = append(rows, memory)
		}
	}
	return rows, nil
}

func (b *backupTurn) note(name string, value float64) {
	b.figures[name] = append(b.figures[name], value)
	fmt.Fprintf(b.log, "%s: %.2f\n", name, value)
}

func (b *backupTurn) measure(ctx context.Context, name string, partitions, records int) error {
	s, err := b.start(ctx, b.options(1))
	if err != nil {
		return err
	}
	defer s.stop()
	t, err := s.newTopic(ctx, partitions)
	b.dir = s.cluster.Dir
	// timed does nothing after an error.
	timed := func(f func() error) (seconds float64) {
		syscall.Sync() // or it would wait for what was written before it
		began := time.Now()
		if err == nil {
			err = f()
		}
		return time.Since(began).Seconds()
	}
	megabytes := float64(records) * recordBytes / 1e6
	b.note(name+" produce", megabytes/timed(func() error { return t.produceAll(ctx, records) }))
	b.note(name+" consume", megabytes/timed(func() error { return t.saveAll(ctx, records, filepath.Join(b.dir, "records")) }))
	b.note(name+" create", megabytes/timed(func() error { return b.command(ctx, t, name, "create") }))
	b.note(name+" restore", megabytes/timed(func() error { return b.command(ctx, t, name, "restore", t.name, "--as", "copy") }))
	timed(func() error { return t.produceAll(ctx, 10_000_000/recordBytes) })
	b.note(name+" increment", timed(func() error { return b.command(ctx, t, name+" increment", "create", "--exclude", "copy") }))
	return err
}

// command runs a subcommand of backup, and notes its peak memory. The rusage of a child would include that of this process.
func (b *backupTurn) command(ctx context.Context, t topic, name, verb string, args ...string) error {
	cmd := exec.CommandContext(ctx, b.binary, append([]string{"backup", verb, filepath.Join(b.dir, "backup"), "-b", t.bootstrap[0]}, args...)...)
	cmd.Stderr = b.log
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for kilobytes, tick := 0.0, time.Tick(10*time.Millisecond); ; {
		select {
		case err := <-ended:
			b.note(name+" memory "+verb, kilobytes*1024/1e6)
			return err
		case <-tick:
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)) // it may just have ended
			_, peak, _ := strings.Cut(string(status), "VmHWM:")
			_, _ = fmt.Sscan(peak, &kilobytes) // likewise
		}
	}
}

func (t topic) produceAll(ctx context.Context, records int) error {
	producer, err := t.newProducer()
	if err != nil {
		return err
	}
	defer producer.Close()
	_, err = benchload.Flood(ctx, producer, func(n int) bool { return n < records })
	return err
}

// saveAll consumes records into a file, and syncs it.
func (t topic) saveAll(ctx context.Context, records int, name string) error {
	consumer, err := t.client(kgo.ConsumeTopics(t.name))
	if err != nil {
		return err
	}
	defer consumer.Close()
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(file, 1<<20)
	err = benchload.Drain(ctx, consumer, records, func(r *kgo.Record) { _, _ = w.Write(r.Value) }) // Flush returns the error
	return errors.Join(err, w.Flush(), file.Sync(), file.Close())
}
