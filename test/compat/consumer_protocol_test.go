//go:build integration

package compat

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The Java client with group.protocol=consumer (KIP-848) takes over the offsets of a classic group and
// gives them back; in between two members share the partitions, and Kafka's tool and ours show them.
//
//test:long
//test:stress -topics /etcd-raft
func TestJavaConsumerProtocol(t *testing.T) {
	need(t, "java", installJava)
	jars := javaClient(t)
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, 3*time.Minute)
		const topic, group = "modern", "modern-group"
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 4, 3, nil))
		consume := func(protocol string, n int) ([]string, error) {
			return command(ctx, nil, "java", jvmArgs(jars, consoleConsumer,
				"--bootstrap-server", c.Node(3).Client, "--topic", topic, "--group", group, "--from-beginning",
				"--command-property", "group.protocol="+protocol, "--max-messages", fmt.Sprint(n), "--timeout-ms", "60000")...)
		}
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
		must.NoError(t, err)
		defer client.Close()
		produce := func(values []string) { // spread evenly over the partitions
			for _, v := range values {
				must.NoError(t, client.ProduceSync(ctx, kgo.StringRecord(v)).FirstErr())
			}
		}
		want := numbered("modern", 160)
		produce(want[:40])
		got, err := consume("classic", 40)
		must.NoError(t, err)

		type result struct {
			values []string
			err    error
		}
		results := make(chan result, 2)
		for range 2 {
			go func() {
				values, err := consume("consumer", 40)
				results <- result{values, err}
			}()
		}
		tools := startTools(t, jars, c.Node(2).Client)
		for shared := regexp.MustCompile(`uniform +Stable +2\b`); ; {
			out, _ := tools.try("consumer.group.ConsumerGroupCommand", "--describe", "--state", "--group", group)
			if shared.MatchString(out) {
				break
			}
			must.NoError(t, ctx.Err())
		}
		out, errs, err := c.Run(ctx, "group", "describe", group, "-o", "json", "-b", c.Node(1).Client)
		if err != nil || !strings.Contains(out, `"members": 2`) {
			t.Errorf("quorate group describe: %v\n%s%s", err, out, errs)
		}
		produce(want[40:120])
		for range 2 {
			r := <-results
			must.NoError(t, r.err)
			got = append(got, r.values...)
		}
		produce(want[120:])
		rest, err := consume("classic", 40) // switch back to the classic protocol
		must.NoError(t, err)
		same(t, append(got, rest...), want)
	})
}
