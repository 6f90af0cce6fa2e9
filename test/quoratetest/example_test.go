package quoratetest_test

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/test/quoratetest"
)

// A record survives the loss of its partition's leader. In a test, Start replaces New and Close.
func Example() {
	ctx := context.Background()
	cluster, err := quoratetest.New(ctx, quoratetest.Config{Nodes: 3, Topics: map[string]int{"orders": 1}})
	if err != nil {
		panic(err)
	}
	defer cluster.Close()

	producer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.DefaultProduceTopic("orders"))
	if err != nil {
		panic(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(ctx, kgo.StringRecord("two coffees")).FirstErr(); err != nil {
		panic(err)
	}

	leader, err := cluster.Leader(ctx, "orders", 0)
	if err != nil {
		panic(err)
	}
	if err := leader.Kill(); err != nil {
		panic(err)
	}
	if err := cluster.WaitReady(ctx); err != nil {
		panic(err)
	}

	consumer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.ConsumeTopics("orders"))
	if err != nil {
		panic(err)
	}
	defer consumer.Close()
	for _, record := range consumer.PollRecords(ctx, 1).Records() {
		fmt.Println(string(record.Value))
	}
	// Output: two coffees
}
