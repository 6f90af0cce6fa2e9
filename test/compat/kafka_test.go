//go:build integration

package compat

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/test/must"
)

// startKafka runs one node of Apache Kafka until the test ends, and returns its address.
func startKafka(t *testing.T, settings map[string]any) string {
	t.Helper()
	reserved, err := ports.Reserve(2)
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, reserved.Release()) })
	dir, jars := t.TempDir(), javaClient(t)
	addr := fmt.Sprint("127.0.0.1:", reserved.Numbers[0])
	properties := fmt.Sprintf(`process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:%[2]d
listeners=PLAINTEXT://%[1]s,CONTROLLER://127.0.0.1:%[2]d
controller.listener.names=CONTROLLER
log.dirs=%[3]s
log.initial.task.delay.ms=200
log.cleaner.dedupe.buffer.size=8388608
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
`, addr, reserved.Numbers[1], filepath.Join(dir, "data"))
	for name, value := range settings {
		properties += fmt.Sprintf("%s=%v\n", name, value)
	}
	file := filepath.Join(dir, "server.properties")
	must.NoError(t, os.WriteFile(file, []byte(properties), 0o600))

	ctx, exited := context.WithCancelCause(within(t, time.Minute))
	defer exited(nil)
	_, err = combined(ctx, "java", jvmArgs(jars, "kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", file)...)
	must.NoError(t, err)
	startJVM(t, exited, jars, "kafka.Kafka", file)
	client, err := lab.Client(addr)
	must.NoError(t, err)
	defer client.Close()
	must.NoError(t, lab.Await(ctx, "Kafka to start", func(ctx context.Context) (bool, string) {
		brokers, err := kadm.NewClient(client).ListBrokers(ctx)
		return len(brokers) > 0, fmt.Sprint(err)
	}))
	return addr
}
