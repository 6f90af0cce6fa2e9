//go:build integration

package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/test/examples"
	"github.com/quorate/quorate/test/must"
)

const movingPage = "../../docs/operations/mirroring.md"

// TestMovingFromKafka takes the config and the commands from the numbered steps of the manual, and moves applications from
// Apache Kafka while leaders on both sides are killed.
//
//test:long
//test:alone
func TestMovingFromKafka(t *testing.T) {
	need(t, "kcat", installKcat)
	ctx, fail := context.WithCancelCause(within(t, 3*time.Minute))
	defer fail(nil)
	m := &move{t: t, fail: fail, app: compile(t, t.TempDir(), "WordCount.java"), consumed: map[string][]string{}}
	defer func() { must.NoError(t, context.Cause(ctx)) }()
	for _, step := range []func(context.Context) error{
		m.runOnKafka, m.nameSource, m.plan, m.copyDespiteKills, m.moveConsumers, m.moveProducers, m.runOnQuorate,
	} {
		must.NoError(t, step(ctx))
	}
	if len(m.commands) > 0 {
		t.Errorf("these commands of the page were not run: %q", m.commands)
	}
}

// move is the state of TestMovingFromKafka.
type move struct {
	t        *testing.T
	fail     context.CancelCauseFunc
	old      *secureKafka
	cluster  *lab.Cluster
	commands []string // of the page, that are yet to be run

	traffic  *traffic
	app      string // the class path of WordCount
	killApp  func()
	consumed map[string][]string // by group
}

// next returns the page's next command, which must contain a text.
func (m *move) next(text string) (line string) {
	m.t.Helper()
	if len(m.commands) == 0 || !strings.Contains(m.commands[0], text) {
		m.t.Fatalf("the page continues with %q, want %q", m.commands, text)
	}
	line, m.commands = m.commands[0], m.commands[1:]
	return line
}

func (m *move) shell(ctx context.Context, line string) (string, error) {
	const programs = `quorate() { "$BINARY" "$@"; }; `
	cmd := exec.CommandContext(ctx, "bash", "-c", programs+line)
	cmd.Env = append(cmd.Environ(), "BINARY="+binary, "QUORATE_BOOTSTRAP="+strings.Join(m.cluster.Bootstrap(), ","))
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	m.t.Logf("%s $ %s\n%s", time.Now().Format(time.TimeOnly), line, out)
	return string(out), err
}

// want runs a line that must succeed, or fail if it starts with "! ", and print a match for each pattern.
func (m *move) want(ctx context.Context, line string, patterns ...string) {
	m.t.Helper()
	line, fails := strings.CutPrefix(line, "! ")
	out, err := m.shell(ctx, line)
	if (err != nil) != fails {
		m.t.Fatalf("%s: got error %v\n%s", line, err, out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(out) {
			m.t.Errorf("%s: no match for %q", line, pattern)
		}
	}
}

// consumeUpTo lets each group continue until it has read a number of records in all.
func (m *move) consumeUpTo(ctx context.Context, bootstrap []string, total int) error {
	for group, consume := range movingGroups {
		values, err := consume(ctx, m.t, bootstrap, total-len(m.consumed[group]))
		if m.consumed[group] = append(m.consumed[group], values...); err != nil || len(m.consumed[group]) != total {
			return errors.Join(fmt.Errorf("group %s has read %d of %d records", group, len(m.consumed[group]), total), err)
		}
	}
	return nil
}

// startApplications returns the tally of WordCount's output, from its start.
func (m *move) startApplications(ctx context.Context, bootstrap []string) *tally {
	m.traffic = startTraffic(ctx, m.t, m.fail, bootstrap)
	m.killApp = startJVM(m.t, m.fail, m.app, "WordCount", strings.Join(bootstrap, ","), m.t.TempDir())
	counted := &tally{t: m.t, client: patientClient(m.t, bootstrap, kgo.ConsumeTopics("counts")), last: map[string]int{}}
	counted.awaitProgress(ctx, "of WordCount", movingWords)
	return counted
}

func (m *move) runOnKafka(ctx context.Context) error {
	m.old = startSecureKafka(ctx, m.t, m.fail)
	m.old.allow(ctx, "shop", kadm.OpWrite)
	m.old.allow(ctx, "mirror", kadm.OpDescribe)
	for name, settings := range map[string]map[string]*string{
		"orders": nil, "lines": nil, "counts": nil, "payments": {"message.timestamp.type": new("LogAppendTime")},
		"table": {"cleanup.policy": new("compact"), "segment.ms": new("3000"), "min.cleanable.dirty.ratio": new("0.01")},
	} {
		m.old.createTopic(ctx, name, settings)
	}
	m.startApplications(ctx, m.old.open).client.Close()
	if err := m.consumeUpTo(ctx, m.old.open, 1000); err != nil {
		return err
	}
	return lab.Await(ctx, "Kafka to compact", func(ctx context.Context) (bool, string) {
		records, err := lab.ReadPartition(ctx, m.old.open, "table", 0)
		return len(records) > 0 && records[len(records)-1].Offset >= int64(len(records)), fmt.Sprint(len(records), " records: ", err)
	})
}

func (m *move) nameSource(ctx context.Context) error {
	page, err := os.ReadFile(movingPage)
	must.NoError(m.t, err)
	for _, line := range examples.InPage(movingPage, string(page)) {
		if line.Section[1] == '.' && (strings.HasPrefix(line.Text, "quorate ") || strings.HasPrefix(line.Text, "kafka-")) {
			m.commands = append(m.commands, line.Text)
		}
	}
	config := strings.NewReplacer("kafka-1:9093", m.old.secure[0], "kafka-2:9093", m.old.secure[1], "kafka-3:9093", m.old.secure[2], "/etc/quorate/kafka", m.old.dir).
		Replace(regexp.MustCompile("(?s)```yaml(.*?)```").FindStringSubmatch(string(page))[1])
	m.cluster, err = lab.New(lab.Options{Binary: binary, Dir: m.t.TempDir(), Backend: backends[0], Nodes: 3, Kafka: map[string]any{
		"authorizer.enable": true, "super.users": "User:ANONYMOUS", "group.initial.rebalance.delay.ms": 0,
		"offsets.topic.num.partitions": 4, "transaction.state.log.num.partitions": 4, "log.cleaner.backoff.ms": 1000,
	}})
	must.NoError(m.t, err)
	m.t.Cleanup(func() {
		if m.t.Failed() {
			m.t.Log(m.cluster.Logs(40))
		}
		must.NoError(m.t, m.cluster.Close())
	})
	for _, n := range m.cluster.Nodes() {
		must.NoError(m.t, n.Edit(func(file map[string]any) { must.NoError(m.t, yaml.Unmarshal([]byte(config), file)) }))
	}
	return m.cluster.Start(ctx)
}

func (m *move) plan(ctx context.Context) error {
	m.want(ctx, "! quorate mirror create old --topics '*' --acls", "Read on topic orders", "DescribeConfigs on topic orders", "Describe on the cluster", "sizes and users are unknown")
	m.old.addACLs(ctx, kadm.NewACLs().Allow("User:mirror").Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs))
	m.old.addACLs(ctx, kadm.NewACLs().Allow("User:mirror").Groups("*").Operations(kadm.OpDescribe, kadm.OpDescribeConfigs))
	m.old.addACLs(ctx, kadm.NewACLs().Allow("User:mirror").Clusters().Operations(kadm.OpDescribe, kadm.OpDescribeConfigs))
	dryRun := m.next("--dry-run")
	must.NoError(m.t, lab.Await(ctx, "the grants to reach Kafka's brokers", func(ctx context.Context) (bool, string) {
		out, err := m.shell(ctx, dryRun)
		return err == nil && strings.Contains(out, "  shop"), out
	}))
	m.want(ctx, dryRun, `^orders +3 .*iB .*retention.ms=2592000000`, `^table .*cleanup.policy=compact`, "^  java$", "^  shop$", "would copy 7 topics")
	m.want(ctx, "quorate mirror status", "there are no mirrors")
	return nil
}

func (m *move) copyDespiteKills(ctx context.Context) error {
	copying := func() { must.NoError(m.t, m.cluster.AwaitCopying(ctx, "orders", "payments", "table", "lines")) }
	m.want(ctx, m.next("--throttle"), "copies 7 topics")
	m.old.createTopic(ctx, "later", nil)
	copying()
	m.want(ctx, m.next("status"), `^orders +3 `)
	m.want(ctx, m.next("--throttle 0"))
	for _, topic := range []string{"payments", "table"} {
		there := m.old.awaitInSync(ctx)[topic].Partitions[0].Leader
		must.NoError(m.t, m.cluster.AwaitPartitions(ctx, "all replicas in sync", func(p lab.Partition) bool { return len(p.ISR) == 3 }))
		here, err := m.cluster.Leader(ctx, m.cluster.Node(1), topic, 0)
		if topic == "table" { // the controller also copies the offsets
			here, err = m.cluster.AwaitController(ctx)
		}
		must.NoError(m.t, err)
		m.old.kill[there]()
		must.NoError(m.t, here.Kill())
		copying()
		m.old.start(there)
		must.NoError(m.t, lab.StartNodes(ctx, here))
	}
	m.old.awaitInSync(ctx)
	m.want(ctx, m.next("verify"), `^no differences in \d{4,} records`)
	grown, err := m.old.admin.UpdatePartitions(ctx, 5, "later")
	return errors.Join(err, grown.Error())
}

func (m *move) moveConsumers(ctx context.Context) error {
	must.NoError(m.t, m.consumeUpTo(ctx, m.old.open, 8000))
	stopped := time.Now() // the members came and went so quickly that an earlier refresh may have missed them
	must.NoError(m.t, m.cluster.AwaitMirror(ctx, "the groups to be ready", func(s mirrors.Status) bool {
		return len(slices.DeleteFunc(slices.Clone(s.Groups), func(g mirrors.Group) bool { return movingGroups[g.Name] == nil || g.Advice() != "ready to move" })) == len(movingGroups) &&
			s.Refreshed.After(stopped)
	}))
	m.want(ctx, m.next("status"), `^java +copied +ready to move$`, `^word-count .* has members at the source$`, `^later +5 `)
	return m.consumeUpTo(ctx, m.cluster.Bootstrap(), 9000)
}

func (m *move) moveProducers(ctx context.Context) error {
	m.killApp() // probably within a transaction
	m.traffic.stop()
	straggler, promote := patientClient(m.t, m.old.open, kgo.TransactionalID("straggler"), kgo.TransactionTimeout(5*time.Minute)), m.next("promote")
	must.NoError(m.t, cmp.Or(straggler.BeginTransaction(), straggler.ProduceSync(ctx, uniqueRecords("payments", "aborted")...).FirstErr()))
	m.want(ctx, "! "+promote, `payments-\d.*transaction|transaction.*payments-\d`)
	if err := patientClient(m.t, m.cluster.Bootstrap()).ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr(); !errors.Is(err, kerr.PolicyViolation) {
		m.t.Fatalf("produce after a refused promotion: got %v", err)
	}
	must.NoError(m.t, straggler.EndTransaction(ctx, kgo.TryAbort))
	must.NoError(m.t, lab.Await(ctx, "Kafka's transactions to end", func(ctx context.Context) (bool, string) {
		open, err := m.old.admin.ListTransactions(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"})
		return err == nil && len(open) == 0, fmt.Sprint(open, err)
	}))
	m.want(ctx, promote, "^promoted payments$")
	m.old.addACLs(ctx, kadm.NewACLs().Deny("User:*").Topics("orders").Operations(kadm.OpWrite))
	m.want(ctx, m.next("--all"), "^promoted word-count-.*-changelog$", "^promoted later$")
	m.want(ctx, m.next("delete"))
	if acls, _ := m.shell(ctx, "quorate acl list"); !strings.Contains(acls, "shop") || strings.Contains(strings.ToLower(acls), "deny") {
		m.t.Error("want the ACL of shop, and not the denial")
	}

	there, err := m.old.admin.ListEndOffsets(ctx)
	here, hereErr := kadm.NewClient(patientClient(m.t, m.cluster.Bootstrap())).ListEndOffsets(ctx)
	there.Each(func(want kadm.ListedOffset) {
		if got, ok := here.Lookup(want.Topic, want.Partition); !ok || got.Offset != want.Offset {
			m.t.Errorf("got the end %+v, want %+v", got, want)
		}
	})
	copied, codecs := committedRecords(ctx, m.t, m.cluster.Bootstrap(), "orders", "payments", "table"), map[uint8]bool{}
	same(m.t, inFull(copied), inFull(committedRecords(ctx, m.t, m.old.open, "orders", "payments", "table")))
	for _, r := range copied {
		codecs[r.Attrs.CompressionType()] = true
	}
	if len(codecs) != 5 {
		m.t.Errorf("copied the codecs %v, want all five", codecs)
	}
	for _, kill := range m.old.kill {
		kill()
	}
	return errors.Join(err, hereErr)
}

func (m *move) runOnQuorate(ctx context.Context) error {
	linesAtKafka, bootstrap := m.traffic.lines, m.cluster.Bootstrap()
	counted := m.startApplications(ctx, bootstrap)
	for _, backend := range backends {
		must.NoError(m.t, m.cluster.Move(ctx, backend, "orders", "payments", "table", "counts"))
		counted.awaitProgress(ctx, "on "+backend, movingWords)
	}
	m.traffic.stop()

	// As in TestStreams, a last line marks the final counts.
	awaitConsumed(ctx, m.t, counted.client, "word-count", "lines")
	end := time.Now().Add(time.Minute).Truncate(time.Second)
	must.NoError(m.t, counted.client.ProduceSync(ctx, &kgo.Record{Topic: "lines", Timestamp: end, Value: []byte(strings.Join(movingWords, " "))}).FirstErr())
	counted.awaitRecords(ctx, "the final counts", movingWords, end, 1)
	for _, word := range movingWords {
		if got, want := counted.last[word], linesAtKafka+m.traffic.lines+1; got != want {
			m.t.Errorf("counted %q %d times, want %d", word, got, want)
		}
	}

	var want []string
	for _, r := range committedRecords(ctx, m.t, bootstrap, "orders", "payments") {
		want = append(want, string(r.Value))
	}
	err := m.consumeUpTo(ctx, bootstrap, len(want))
	for group, got := range m.consumed {
		m.t.Logf("group %s has read %d records", group, len(got))
		same(m.t, got, want)
	}
	return err
}
