// Roundtrip starts the image with the Testcontainers module for Go, produces a record, and prints what a group consumes.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/testcontainers/testcontainers-go/modules/kafka"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	container, err := kafka.Run(ctx, "quorate:latest")
	if err != nil {
		return err
	}
	brokers, err := container.Brokers(ctx)
	if err == nil {
		err = roundTrip(ctx, brokers)
	}
	return errors.Join(err, stop(ctx, container), container.Terminate(ctx))
}

func roundTrip(ctx context.Context, brokers []string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.AllowAutoTopicCreation(), kgo.ConsumerGroup("shop"), kgo.ConsumeTopics("orders"))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("hello")}).FirstErr(); err != nil {
		return err
	}
	for {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		if records := fetches.Records(); len(records) > 0 {
			fmt.Printf("consumed %s\n", records[0].Value)
			return nil
		}
	}
}

// stop shows whether the stop signal reaches the node, which is two shells below the container's first process.
func stop(ctx context.Context, container *kafka.KafkaContainer) error {
	if err := container.Stop(ctx, new(time.Minute)); err != nil {
		return err
	}
	state, err := container.State(ctx)
	if err != nil {
		return err
	}
	fmt.Printf("stopped with %d\n", state.ExitCode)
	return nil
}
