//go:build integration

package compat

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// shareSettings make the scenarios quick on Kafka and Quorate alike. Locks last long unless a scenario shortens them.
var shareSettings = map[string]any{
	"group.share.heartbeat.interval.ms":       500,
	"group.share.min.heartbeat.interval.ms":   500,
	"group.share.min.session.timeout.ms":      2000,
	"group.share.record.lock.duration.ms":     600_000,
	"group.share.min.record.lock.duration.ms": 1000,
	"group.share.max.record.lock.duration.ms": 600_000,
	"offsets.topic.num.partitions":            3,
	"transaction.state.log.num.partitions":    1,
	"auto.create.topics.enable":               false,
	"log.cleaner.backoff.ms":                  200,
}

// target is a cluster that scenarios run on.
type target struct {
	name    string
	brokers []string
	cluster *lab.Cluster // nil unless its topics are on a backend
}

// scenario is something to do with a group and a topic. What it notes must be the same on every target.
type scenario struct {
	name   string
	play   func(*scene)
	except string // the clients that cannot do it, separated by blanks
}

// TestShares runs the same scenarios on Apache Kafka and on Quorate, and compares what the clients have seen.
//
//test:gate /(java|python)/(explicit|tools)
//test:long
func TestShares(t *testing.T) {
	need(t, "java", installJava)
	java := shareProgram(append([]string{"java"}, jvmArgs(compile(t, t.TempDir(), "Shares.java"), "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "Shares")...))
	kafka := target{name: "kafka", brokers: []string{startKafka(t, shareSettings)}}
	single := target{name: "quorate", brokers: startShareCluster(t, lab.Options{Backend: "solo", Nodes: 1}).Bootstrap()}

	t.Run("protocol", func(t *testing.T) { compare(t, nil, protocolScenarios, kafka, single) })
	t.Run("franz-go", func(t *testing.T) { compare(t, franzShares{}, consumerScenarios, kafka, single) })
	t.Run("python", func(t *testing.T) { compare(t, pythonShares(t).start(t), consumerScenarios, kafka, single) })
	t.Run("java", func(t *testing.T) {
		c := startShareCluster(t, lab.Options{Backend: backends[0], Replication: backends[0], Nodes: 3})
		settleCoordinators(t, c)
		three, client := target{"three-nodes", c.Bootstrap(), c}, java.start(t)
		compare(t, client, consumerScenarios, kafka, single, three)
		compare(t, client, deadLetterScenarios, kafka, single, three)
		compare(t, client, slices.Concat(adminScenarios, deadLetterAdminScenarios), kafka, single)
		// This one changes a setting of the brokers, so it runs alone.
		compare(t, client, []scenario{{name: "dead-letter-topic-created", play: letBrokersCreateTopic}}, kafka, single)
		t.Run("leader-killed", func(t *testing.T) { killLeader(newScene(t, three, client, "leader-killed")) })
	})
}

func startShareCluster(t *testing.T, opts lab.Options) *lab.Cluster {
	t.Helper()
	if opts.Binary, opts.Dir = binary, t.TempDir(); opts.Kafka == nil {
		opts.Kafka = maps.Clone(shareSettings)
	}
	opts.Kafka["offsets.topic.replication.factor"] = opts.Nodes
	c, err := lab.New(opts)
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(40))
		}
		must.NoError(t, c.Close())
	})
	must.NoError(t, c.Start(within(t, time.Minute)))
	return c
}

// settleCoordinators creates the internal topics and waits until they are on the backend. A transaction coordinator that
// moves may write a marker twice, which would shift the offsets of a scenario.
func settleCoordinators(t *testing.T, c *lab.Cluster) {
	t.Helper()
	client, err := lab.Client(c.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	ctx, admin := within(t, time.Minute), kadm.NewClient(client)
	must.NoError(t, lab.Await(ctx, "coordinators", func(ctx context.Context) (bool, string) {
		err := errors.Join(admin.FindGroupCoordinators(ctx, "any").Error(), admin.FindTxnCoordinators(ctx, "any").Error())
		return err == nil, fmt.Sprint(err)
	}))
	must.NoError(t, c.AwaitReplication(ctx, c.Replication, "__consumer_offsets", "__transaction_state"))
}

// compare plays scenarios side by side, each on all targets, and compares the transcripts with the one from Kafka.
func compare(t *testing.T, client shareClient, scenarios []scenario, kafka target, others ...target) {
	var all sync.WaitGroup
	defer all.Wait()
	running := make(chan struct{}, 8)
	for _, sc := range scenarios {
		if slices.Contains(strings.Fields(sc.except), path.Base(t.Name())) {
			continue
		}
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			t.Run(sc.name, func(t *testing.T) {
				targets := append([]target{kafka}, others...)
				transcripts := sc.playOn(t, client, targets)
				t.Logf("on Kafka:\n%s", strings.Join(transcripts[0], "\n"))
				want := withDifferences(t, sc.name, transcripts[0])
				for i, got := range transcripts[1:] {
					if !slices.Equal(got, want) {
						t.Errorf("%s differs from Kafka:\n%s", others[i].name, differingLines(got, want))
					}
				}
			})
		})
	}
}

func (sc scenario) playOn(t *testing.T, client shareClient, targets []target) [][]string {
	var all sync.WaitGroup
	name := strings.ReplaceAll(strings.TrimPrefix(t.Name(), "TestShares/"), "/", "-")
	transcripts := make([][]string, len(targets))
	for i, on := range targets {
		all.Go(func() {
			t.Run(on.name, func(t *testing.T) {
				s := newScene(t, on, client, name)
				defer func() { transcripts[i] = s.transcript }()
				sc.play(s)
			})
		})
	}
	all.Wait()
	return transcripts
}

// withDifferences returns the transcript that Quorate should have, given Kafka's.
func withDifferences(t *testing.T, scenario string, kafka []string) []string {
	want := slices.Clone(kafka)
	for _, d := range differences[scenario] {
		if i := slices.Index(want, d.step+": "+d.kafka); i >= 0 {
			want[i] = d.step + ": " + d.quorate
		} else {
			t.Errorf("Kafka no longer answers %q with %q; update differences and DIFFERENCES.md", d.step, d.kafka)
		}
	}
	return want
}

func differingLines(got, want []string) string {
	var out strings.Builder
	count := max(len(got), len(want))
	got, want = slices.Concat(got, make([]string, count)), slices.Concat(want, make([]string, count))
	for i := range count {
		if got[i] != want[i] {
			out.WriteString("got  " + got[i] + "\nwant " + want[i] + "\n")
		}
	}
	return out.String()
}

type difference struct{ step, kafka, quorate string }

// differences are the steps of each scenario in which Quorate is meant to differ. DIFFERENCES.md has the reasons.
var differences = map[string][]difference{
	"heartbeats": {
		{"stay in an unknown group", "GROUP_ID_NOT_FOUND", "UNKNOWN_MEMBER_ID"},
		{"leave an unknown group", "GROUP_ID_NOT_FOUND", "UNKNOWN_MEMBER_ID"},
	},
	"acknowledgements": {
		{"one offset twice", "INVALID_RECORD_STATE", "INVALID_REQUEST"},
		{"below the start offset", "NONE", "INVALID_RECORD_STATE"},
	},
	"offsets": {
		{"alter to a negative offset", "NONE", "INVALID_REQUEST"},
		{"before the first acknowledgement", "NONE, NONE start -1 lag -1 epoch 0", "NONE, NONE start 0 lag 10 epoch 0"},
		{"after acknowledgements", "NONE, NONE start 0 lag 7 epoch 0", "NONE, NONE start 2 lag 7 epoch 0"},
		{"beyond the end", "NONE, NONE start 99 lag -89 epoch 0", "NONE, NONE start 99 lag 0 epoch 0"},
	},
	"no-group":             {{"fetch", "partition UNKNOWN_SERVER_ERROR", ""}},
	"other-as-share-group": {{"DescribeGroups 6", "GROUP_ID_NOT_FOUND Dead", "NONE Dead"}},
	"admin": {
		{"describe with a member", "Stable [NAME /127.0.0.1 NAME-0]", "Stable [NAME 127.0.0.1 NAME-0]"},
		{"offsets", "NAME-0 start 0 lag 6", "NAME-0 start 4 lag 6"},
	},
	"settings": {
		{"share.auto.offset.reset=EARLIEST", "error InvalidConfigurationException", "ok"},
		{"share.isolation.level=READ_COMMITTED", "error InvalidConfigurationException", "ok"},
		{"errors.deadletterqueue.topic.name=dlq/jobs", "ok", "error InvalidConfigurationException"},
	},
	"dead-letter-loop":              {{"records", "2", "1"}},
	"dead-letter-topic-missing":     {{"the early record has a letter", "false", "true"}},
	"dead-letter-topic-not-enabled": {{"the early record has a letter", "false", "true"}},
}
