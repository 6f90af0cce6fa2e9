//go:build integration

package tiering

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// fetchBytes is small, so that a client cannot read far ahead of the test.
const fetchBytes = 32 << 10

// reader compares what a client consumes with a ledger.
type reader struct {
	name        string
	values      chan string // or the text of a failure
	want        [partitions][]string
	done, total int
}

// reader calls consume in the background. deliver blocks until the test asks for a value.
func (l *ledger) reader(name string, committedOnly bool, consume func(ctx context.Context, deliver func(string)) error) *reader {
	r := &reader{name: name, values: make(chan string), want: l.expected(committedOnly)}
	r.total = len(slices.Concat(r.want[:]...))
	ctx, ended := l.t.Context(), make(chan struct{})
	deliver := func(value string) {
		select {
		case r.values <- value:
		case <-ctx.Done():
		}
	}
	go func() {
		defer close(ended)
		deliver(fmt.Sprint("the client has ended: ", consume(ctx, deliver)))
	}()
	l.t.Cleanup(func() { <-ended })
	return r
}

// readTo continues until a percentage of the records has been read.
func (r *reader) readTo(ctx context.Context, percent int) error {
	for ; r.done < r.total*percent/100; r.done++ {
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s has read only %d of %d records", r.name, r.done, r.total)
		case value := <-r.values:
			p := slices.IndexFunc(r.want[:], func(rest []string) bool { return len(rest) > 0 && rest[0] == value })
			if p < 0 {
				return fmt.Errorf("%s, after %d of %d records: %q is not the next of any partition", r.name, r.done, r.total, value)
			}
			r.want[p] = r.want[p][1:]
		}
	}
	return nil
}

func (l *ledger) polling(name string, committedOnly bool, opts ...kgo.Opt) *reader {
	client := l.client(append(opts, kgo.ConsumeTopics(l.topic), kgo.FetchMaxPartitionBytes(fetchBytes))...)
	return l.reader(name, committedOnly, func(ctx context.Context, deliver func(string)) error {
		for {
			fetches := client.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return err
			}
			fetches.EachRecord(func(r *kgo.Record) { deliver(string(r.Value)) })
		}
	})
}

func (l *ledger) franz(committedOnly bool) *reader {
	level := kgo.ReadUncommitted()
	if committedOnly {
		level = kgo.ReadCommitted()
	}
	return l.polling(fmt.Sprint("franz-go, committed only: ", committedOnly), committedOnly, kgo.FetchIsolationLevel(level), kgo.ConsumeResetOffset(kgo.NoResetOffset().AtStart()))
}

// program runs a client that prints each committed value on a line.
func (l *ledger) program(name string, args ...string) *reader {
	return l.reader(name, true, func(ctx context.Context, deliver func(string)) error {
		cmd, stderr := exec.CommandContext(ctx, name, args...), new(strings.Builder)
		cmd.Stderr = stderr
		out, err := cmd.StdoutPipe()
		if err := cmp.Or(err, cmd.Start()); err != nil {
			return err
		}
		for lines := bufio.NewScanner(out); lines.Scan(); {
			deliver(lines.Text())
		}
		return fmt.Errorf("%w: %s", cmd.Wait(), stderr)
	})
}

// allClients returns a reader for each library that is installed.
func (l *ledger) allClients() []*reader {
	readers, brokers := []*reader{l.franz(true), l.franz(false)}, strings.Join(l.Bootstrap(), ",")
	if _, err := exec.LookPath("kcat"); err != nil {
		l.t.Log("SKIPPED, and so not tested: librdkafka; install it with: test/install.sh kcat:long")
	} else {
		readers = append(readers, l.program("kcat", "-CEuq", "-b", brokers, "-t", l.topic, "-o", "beginning", "-Xisolation.level=read_committed",
			"-Xqueued.min.messages=64", fmt.Sprint("-Xmax.partition.fetch.bytes=", fetchBytes)))
	}
	jars := filepath.Join(cmp.Or(os.Getenv("QUORATE_JAVA_CLIENT"), "../compat/java/target/dependency"), "*")
	found, _ := filepath.Glob(jars)
	if _, err := exec.LookPath("java"); err != nil || len(found) == 0 {
		l.t.Log("SKIPPED, and so not tested: the Java client; install it with: test/install.sh java:long")
		return readers
	}
	return append(readers, l.program("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", jars,
		"org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", brokers, "--topic", l.topic, "--from-beginning",
		"--isolation-level", "read_committed", "--command-property", fmt.Sprint("max.partition.fetch.bytes=", fetchBytes)))
}
