package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
)

// firstRecord measures what a test of an application waits for: from the start of a new broker's process until a group
// has read a record. Quorate's time includes creating its data directory. Kafka's storage is formatted beforehand.
func firstRecord(ctx context.Context, r *runner) ([]row, error) {
	names := []string{r.binary} // no baseline, because released builds cannot print their ports
	if r.kafka != "" {
		names = append(names, kafkaName)
	}
	seconds := map[string]samples{}
	err := inTurns(ctx, r.rounds, names, func(name string) error {
		took, err := r.timeFirstRecord(ctx, name)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		fmt.Fprintf(r.log, "%s: %.2f s\n", name, took.Seconds())
		seconds[name] = append(seconds[name], took.Seconds())
		return nil
	})
	if err != nil {
		return nil, err
	}
	return []row{{
		name: "one node, from its start to a group's first record", format: "%.2f s", ours: seconds[r.binary],
		reference: kafkaName, theirs: seconds[kafkaName], target: target{atMost: 0.1},
	}}, nil
}

func (r *runner) timeFirstRecord(ctx context.Context, name string) (_ time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var s *server
	if name == kafkaName {
		s, err = r.launchKafka(ctx, &kafkaCluster{settings: "group.initial.rebalance.delay.ms=0\n"}, 1, awaitPort)
	} else {
		s, err = r.startDev(ctx, name)
	}
	if err != nil {
		return 0, err
	}
	defer s.stop()
	read, err := readFirstRecord(ctx, s)
	return read.Sub(s.started), err
}

// awaitPort waits until a broker accepts connections. A Kafka client would add its back-off to the time.
func awaitPort(ctx context.Context, addr string, _ int) error {
	return lab.Await(ctx, "a listener at "+addr, func(ctx context.Context) (bool, string) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return false, err.Error()
		}
		conn.Close()
		return true, ""
	})
}

// startDev starts a node as the fixtures of docs/testing-applications.md do.
func (r *runner) startDev(ctx context.Context, binary string) (*server, error) {
	var log bytes.Buffer
	ctx, cancel := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, binary, "serve", "--dev", "--port=0", "--output=json", "--log-level=warn", "--backend="+r.backend)
	cmd.Env, cmd.Stderr = append(os.Environ(), "TMPDIR="+r.scratch), &log
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, patience
	s := &server{name: binary, started: time.Now(), stop: func() {
		cancel()
		_ = cmd.Wait() // it reports the cancellation
	}}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	var serving struct{ Bootstrap string }
	if err == nil {
		err = json.NewDecoder(out).Decode(&serving)
	}
	if err != nil {
		s.stop()
		return nil, fmt.Errorf("start the node and read its address: %w\n%s", err, &log)
	}
	s.bootstrap = []string{serving.Bootstrap}
	return s, nil
}

// readFirstRecord writes a record to a new topic, and returns when a new group read it. Its clients retry at once, so that
// the time is the broker's.
func readFirstRecord(ctx context.Context, s *server) (read time.Time, _ error) {
	const topic, retry = "first", 10 * time.Millisecond
	eager := []kgo.Opt{
		kgo.MetadataMinAge(retry), kgo.RetryBackoffFn(func(int) time.Duration { return retry }),
		kgo.RequestRetries(int(patience / retry)), kgo.UnknownTopicRetries(-1), kgo.AllowAutoTopicCreation(), kgo.ProducerLinger(0),
	}
	producer, err := s.client(eager...)
	if err != nil {
		return read, err
	}
	defer producer.Close()
	if err := producer.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("hello")}).FirstErr(); err != nil {
		return read, fmt.Errorf("produce: %w", err)
	}
	consumer, err := s.client(append(eager, kgo.ConsumerGroup("first"), kgo.ConsumeTopics(topic))...)
	if err != nil {
		return read, err
	}
	defer consumer.Close()
	for {
		fetches := consumer.PollRecords(ctx, 1)
		if fetches.NumRecords() > 0 {
			return time.Now(), nil
		}
		if ctx.Err() != nil {
			return read, fmt.Errorf("consume: %w", errors.Join(err, ctx.Err()))
		}
		err = fetches.Err() // the client retries
	}
}
