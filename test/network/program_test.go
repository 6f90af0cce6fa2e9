//go:build integration && linux

package network

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// startLibrdkafka returns nil if the machine lacks the library.
func startLibrdkafka(t *testing.T, p plan) application {
	const python = "/usr/bin/python3" // sees the distribution's packages
	if err := exec.Command(python, "-c", "import confluent_kafka").Run(); err != nil {
		t.Logf("SKIPPED, and so not tested: librdkafka (%v); install it with: apt-get install python3-confluent-kafka", err)
		return nil
	}
	return startProgram(t, p, python, "testdata/traffic.py")
}

// startJava returns nil if the machine lacks the library.
func startJava(t *testing.T, p plan) application {
	jars := filepath.Join(cmp.Or(os.Getenv("QUORATE_JAVA_CLIENT"), "../compat/java/target/dependency"), "*")
	found, err := filepath.Glob(jars)
	must.NoError(t, err)
	if _, err := exec.LookPath("java"); err != nil || len(found) == 0 {
		t.Log("SKIPPED, and so not tested: the Java client; install it with: test/install.sh java:gate")
		return nil
	}
	return startProgram(t, p, "java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", jars, "testdata/Traffic.java")
}

// A program is an application in another language. Its arguments are the brokers, the rate, the padding, and
// GROUP=TOPIC for each group. It produces to those topics; a value is an increasing number, a space and padding. It
// prints what the cluster tells it:
//
//	acked TOPIC PARTITION OFFSET NUMBER UNIX-MILLISECONDS-OF-SENDING
//	read TOPIC PARTITION OFFSET NUMBER
//	committed GROUP PARTITION OFFSET
//
// Any other line is a failure. An offset is negative if the client has inferred the acknowledgement from a later one.
type program struct {
	plan
	stop func()

	mu        sync.Mutex
	records   map[place]map[int64]int64 // the number at each offset that was acknowledged or read
	unplaced  map[place][]int64         // the numbers that were acknowledged without an offset
	newest    map[place]acknowledgement
	committed map[place]int64
	slowest   map[string]time.Duration // by topic
	failure   error                    // the first one
}

// A place is a partition of a topic, or of a group's topic.
type place struct {
	name      string
	partition int32
}

type acknowledgement struct {
	offset int64
	sent   time.Time
}

func startProgram(t *testing.T, p plan, name string, args ...string) *program {
	args = append(args, strings.Join(p.brokers, ","), strconv.Itoa(rate), strconv.Itoa(padding))
	for group, topic := range p.groups() {
		args = append(args, group+"="+topic)
	}
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	var log bytes.Buffer
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stderr, cmd.SysProcAttr = &log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	must.NoError(t, err)
	must.NoError(t, cmd.Start())
	done := make(chan struct{})
	a := &program{
		plan: p, stop: func() { cancel(); <-done },
		records: map[place]map[int64]int64{}, unplaced: map[place][]int64{},
		newest: map[place]acknowledgement{}, committed: map[place]int64{}, slowest: map[string]time.Duration{},
	}
	go func() {
		defer close(done)
		a.follow(out)
		if err := cmd.Wait(); ctx.Err() == nil {
			a.fail(errors.Join(errors.New("the program has exited"), err))
		}
	}()
	t.Cleanup(func() {
		a.stop()
		if t.Failed() {
			t.Logf("the log of %s:\n%s", p.name, log.Bytes()[max(0, log.Len()-5000):])
		}
	})
	return a
}

// follow ignores a last line that the program's end has cut short.
func (a *program) follow(out io.Reader) {
	for lines := bufio.NewReader(out); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return
		}
		a.fail(a.note(line))
	}
}

func (a *program) fail(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failure = cmp.Or(a.failure, err)
}

func (a *program) note(line string) error {
	var event string
	var at place
	var offset, number, sent int64
	fields, _ := fmt.Sscan(line, &event, &at.name, &at.partition, &offset, &number, &sent) // the events differ in length
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case event == "committed" && fields == 4:
		a.committed[at] = max(a.committed[at], offset)
		return nil
	case event == "acked" && fields == 6 && offset < 0:
		a.unplaced[at] = append(a.unplaced[at], number)
		return nil
	case event == "acked" && fields == 6:
		a.newest[at] = acknowledgement{offset, time.UnixMilli(sent)}
		a.slowest[at.name] = max(a.slowest[at.name], time.Since(time.UnixMilli(sent)))
	case event != "read" || fields != 5:
		return errors.New(line)
	}
	if before, ok := a.records[at][offset]; ok && before != number {
		return fmt.Errorf("%v: offset %d held record %d, and now %d", at, offset, before, number)
	}
	if a.records[at] == nil {
		a.records[at] = map[int64]int64{}
	}
	a.records[at][offset] = number
	return nil
}

// await waits until missing, which is called with the lock held, returns nothing for every group and partition.
func (a *program) await(ctx context.Context, missing func(group, topic place) string) error {
	var failure error
	err := lab.Await(ctx, "the progress of "+a.name, func(context.Context) (bool, string) {
		a.mu.Lock()
		defer a.mu.Unlock()
		if failure = a.failure; failure != nil {
			return true, ""
		}
		for group, topic := range a.groups() {
			for p := range int32(Nodes) {
				if what := missing(place{group, p}, place{topic, p}); what != "" {
					return false, what
				}
			}
		}
		return true, ""
	})
	return errors.Join(err, failure)
}

func (a *program) awaitProgress(ctx context.Context) error {
	since, fresh := time.Now(), map[place]int64{}
	return a.await(ctx, func(group, topic place) string {
		if _, ok := fresh[topic]; !ok {
			if !a.newest[topic].sent.After(since) {
				return fmt.Sprint("no acknowledgement from ", topic)
			}
			fresh[topic] = a.newest[topic].offset
		}
		if a.committed[group] <= fresh[topic] {
			return fmt.Sprintf("%v committed at %d, before offset %d of %v", group, a.committed[group], fresh[topic], topic)
		}
		return ""
	})
}

func (a *program) takeSlowest(topic string) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	defer delete(a.slowest, topic)
	return a.slowest[topic]
}

func (a *program) finish(ctx context.Context) error {
	a.stop()
	err := a.failure
	for at := range a.records {
		err = errors.Join(err, a.checkRecords(ctx, at))
	}
	return errors.Join(err, a.checkCommits(ctx))
}

// checkRecords checks that a partition holds its records once and in order, and each known one at its offset.
func (a *program) checkRecords(ctx context.Context, at place) error {
	records, err := lab.ReadPartition(ctx, a.brokers, at.name, at.partition)
	if err != nil {
		return fmt.Errorf("read %v: %w", at, err)
	}
	there, last := map[int64]int64{}, int64(-1)
	for _, r := range records {
		var number int64
		if _, err := fmt.Sscan(string(r.Value), &number); err != nil || number <= last {
			return fmt.Errorf("%v: offset %d holds %.20q, after record %d", at, r.Offset, r.Value, last)
		}
		there[r.Offset], last = number, number
	}
	for _, want := range a.unplaced[at] {
		if !slices.Contains(slices.Collect(maps.Values(there)), want) {
			return fmt.Errorf("%v: record %d was acknowledged, but is missing", at, want)
		}
	}
	for offset, want := range a.records[at] {
		if got, ok := there[offset]; !ok || got != want {
			return fmt.Errorf("%v: record %d was acknowledged or read at offset %d, but is missing there", at, want, offset)
		}
	}
	return nil
}

func (a *program) checkCommits(ctx context.Context) error {
	client, err := lab.Client(a.brokers...)
	if err != nil {
		return err
	}
	defer client.Close()
	for at, want := range a.committed {
		offsets, err := kadm.NewClient(client).FetchOffsets(ctx, at.name)
		if err != nil {
			return fmt.Errorf("fetch the offsets of %s: %w", at.name, err)
		}
		if got, _ := offsets.Lookup(a.groups()[at.name], at.partition); got.At < want {
			return fmt.Errorf("%v was committed at %d, but is at %d", at, want, got.At)
		}
	}
	return nil
}
