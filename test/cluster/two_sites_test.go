//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/adminclient/health"
	"github.com/quorate/quorate/test/examples"
	"github.com/quorate/quorate/test/must"
)

const twoSitesPage = "docs/operations/two-sites.md"

// The places of a cluster in two sites, which are also its racks.
const (
	east, west = "east", "west"
	tiebreaker = "tiebreaker"
)

const sitePartitions = 4

// sites is a cluster that is set up as the page says, with a producer and a consumer group.
type sites struct {
	tally
	in           map[string][]*lab.Node
	load         *lab.Workload
	group        *lab.Consumers
	transactions int // committed
}

// Each place is lost and the link is cut, with the controller in each place that makes a difference. Clients reach every node.
//
//test:long
func TestTwoSites(t *testing.T) {
	for layout, size := range map[string]int{"pair": 1, "two-sites": 2} {
		for _, backend := range backends {
			t.Run(layout+"/"+backend, func(t *testing.T) {
				t.Parallel()
				s := startSites(t, backend, size)
				for _, f := range []struct{ controller, lost string }{
					{east, east}, {east, west}, {tiebreaker, east}, {tiebreaker, tiebreaker}, {west, tiebreaker},
				} {
					s.outlastALoss(within(t, 30*time.Second), f.controller, f.lost)
				}
				ctx := within(t, 2*time.Minute)
				s.outlastCuts(ctx)
				s.loseDuringACut(ctx, west, east)
				s.finish(ctx)
				s.fallIntoTheTraps(ctx)
			})
		}
	}
}

func startSites(t *testing.T, backend string, size int) *sites {
	text, err := os.ReadFile("../../" + twoSitesPage)
	must.NoError(t, err)
	page := strings.NewReplacer("factor: 4", fmt.Sprint("factor: ", 2*size), "drain 5", fmt.Sprint("drain ", 2*size+1)).Replace(string(text))
	_, block, _ := strings.Cut(page, "```yaml\n")
	block, _, _ = strings.Cut(block, "```")
	var settings struct{ Kafka map[string]any }
	must.NoError(t, yaml.Unmarshal([]byte(block), &settings))
	settings.Kafka["offsets.topic.num.partitions"], settings.Kafka["transaction.state.log.num.partitions"] = coordinatorPartitions, coordinatorPartitions

	place := func(n *lab.Node) string { return []string{east, west, tiebreaker}[(n.ID-1)/size] }
	c := start(t, lab.Options{Backend: backend, Nodes: 2*size + 1, Proxies: true, Amend: func(n *lab.Node, file map[string]any) {
		file["kafka"], file["node"].(map[string]any)["rack"] = settings.Kafka, place(n)
	}})
	ctx, s := within(t, time.Minute), &sites{tally: tally{c, t, nil}, in: map[string][]*lab.Node{}}
	for _, n := range c.Nodes() {
		s.in[place(n)] = append(s.in[place(n)], n)
	}
	for _, line := range examples.InPage(twoSitesPage, page) {
		if examples.RunsQuorate(line.Text) {
			must.NoError(t, lab.Await(ctx, "the output in "+line.Place(), func(ctx context.Context) (bool, string) {
				out := s.operate(ctx, strings.Fields(line.Text)[1:]...)
				problem := examples.Mismatch(line.Output, out)
				return problem == "", problem + ":\n" + out
			}))
		}
	}
	for _, topic := range []string{"orders", "payments"} {
		s.operate(ctx, "topic", "create", topic, "--partitions", fmt.Sprint(sitePartitions))
	}
	s.load, err = lab.StartWorkload(t.Context(), c.Bootstrap(), "orders", sitePartitions, 40, 2)
	must.NoError(t, err)
	s.group, err = lab.StartConsumers(t.Context(), c.Bootstrap(), "billing", "orders", 1)
	must.NoError(t, err)
	s.awaitProgress(ctx)
	s.transact(ctx)
	return s
}

func (s *sites) awaitProgress(ctx context.Context) {
	s.t.Helper()
	must.NoError(s.t, s.load.AwaitEveryPartition(ctx))
	must.NoError(s.t, s.group.AwaitProgress(ctx, 10))
}

// transact commits a record to each partition.
func (s *sites) transact(ctx context.Context) {
	s.t.Helper()
	must.NoError(s.t, s.begin(ctx)())
}

// begin writes a record to each partition, in a transaction that outlasts a cut.
func (s *sites) begin(ctx context.Context) (commit func() error) {
	s.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.live()...), kgo.TransactionalID(fmt.Sprint("teller-", s.transactions)), kgo.DefaultProduceTopic("payments"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond), kgo.TransactionTimeout(5*time.Minute))
	must.NoError(s.t, err)
	stop := context.AfterFunc(ctx, client.Close)
	var records []*kgo.Record
	for p := range int32(sitePartitions) {
		records = append(records, &kgo.Record{Partition: p, Value: fmt.Append(nil, "payment-", s.transactions)})
	}
	must.NoError(s.t, client.BeginTransaction())
	must.NoError(s.t, client.ProduceSync(ctx, records...).FirstErr())
	s.transactions++
	return func() error {
		defer client.Close()
		defer stop()
		return client.EndTransaction(ctx, kgo.TryCommit)
	}
}

// awaitWhole waits until the cluster is healthy with its preferred leaders, and has its controller in a place.
func (s *sites) awaitWhole(ctx context.Context, controller string) {
	s.t.Helper()
	n := s.in[controller][0]
	awaitHealth(ctx, s.t, n, "a healthy cluster that outlasts any rack", func(r health.Report) bool {
		return r.Healthy && len(r.Causes) == 0 && len(problemsOf(r, "rack-loss")) == 0
	})
	s.eventually(ctx, "topic", "elect")
	s.eventually(ctx, "consensus", "transfer-leader", "--to", fmt.Sprint(n.ID))
}

func problemsOf(r health.Report, rule string) []string {
	if at := slices.IndexFunc(r.Findings, func(f health.Finding) bool { return f.Rule == rule }); at >= 0 {
		return r.Findings[at].Problems
	}
	return []string{"the rule is missing"}
}

// lose lets the nodes of a place fall silent, and kills them.
func (s *sites) lose(place string) {
	for _, n := range s.in[place] {
		must.NoError(s.t, s.Isolate(n.ID, lab.Frozen))
	}
	for _, n := range s.in[place] {
		must.NoError(s.t, n.Kill())
	}
}

func (s *sites) cutTheLink() {
	for _, a := range s.in[east] {
		for _, b := range s.in[west] {
			must.NoError(s.t, errors.Join(s.Cut(a.ID, b.ID, lab.Frozen), s.Cut(b.ID, a.ID, lab.Frozen)))
		}
	}
}

// cutBeside cuts the link with the controller in a site, and requires that only this site stays in sync. It starts again if
// a busy machine has caused an election meanwhile.
func (s *sites) cutBeside(ctx context.Context, site string) {
	for {
		s.awaitWhole(ctx, site)
		controller := s.in[site][0]
		before, err := controller.Consensus(ctx)
		must.NoError(s.t, err)
		s.cutTheLink()
		gathered := true
		must.NoError(s.t, s.in[tiebreaker][0].AwaitPartitions(ctx, "in sync in one site", func(p lab.Partition) bool {
			inside := slices.DeleteFunc(slices.Clone(p.ISR), func(id int32) bool { return !slices.Contains(s.in[site], s.Node(int(id))) })
			gathered = gathered && len(inside) > 0
			return len(inside) == 0 || len(inside) == len(p.ISR)
		}))
		if gathered {
			return
		}
		if after, err := controller.Consensus(ctx); err != nil || before.Replica.Leader == uint64(controller.ID) && after.Replica.Term == before.Replica.Term {
			s.t.Fatalf("partitions have left the controller's site: %v", err)
		}
		must.NoError(s.t, s.Heal())
	}
}

func (s *sites) outlastALoss(ctx context.Context, controller, lost string) {
	s.awaitWhole(ctx, controller)
	s.t.Logf("losing %s, with the controller in %s", lost, controller)
	s.lose(lost)
	s.awaitProgress(ctx)
	s.transact(ctx)
	must.NoError(s.t, s.Heal())
	must.NoError(s.t, lab.StartNodes(ctx, s.in[lost]...))
}

func (s *sites) outlastCuts(ctx context.Context) {
	s.cutBeside(ctx, east)
	s.awaitProgress(ctx)
	s.transact(ctx)
	must.NoError(s.t, s.Heal())

	s.awaitWhole(ctx, tiebreaker)
	commit, committed := s.begin(ctx), make(chan error, 1)
	s.cutTheLink()
	s.awaitProgress(ctx)
	go func() { committed <- commit() }()
	s.awaitProgress(ctx)
	must.NoError(s.t, s.Heal()) // until then, the coordinator may not reach all of the transaction's partitions
	must.NoError(s.t, <-committed)
	s.transact(ctx)
}

// loseDuringACut loses the site that alone has the latest records. The other one must not take over.
func (s *sites) loseDuringACut(ctx context.Context, ahead, behind string) {
	s.cutBeside(ctx, ahead)
	s.awaitProgress(ctx)
	s.lose(ahead)
	must.NoError(s.t, s.in[behind][0].AwaitPartitions(ctx, "without a leader", func(p lab.Partition) bool { return p.Leader < 0 }, "orders"))
	must.NoError(s.t, s.Heal())
	must.NoError(s.t, lab.StartNodes(ctx, s.in[ahead]...))
	s.awaitProgress(ctx)
}

// finish checks every acknowledged record, commit and transaction, and that both sites have the same bytes.
func (s *sites) finish(ctx context.Context) {
	s.awaitWhole(ctx, east)
	must.NoError(s.t, s.load.Stop(ctx))
	must.NoError(s.t, s.load.Verify(ctx, s.Bootstrap()...))
	must.NoError(s.t, s.group.Await(ctx, s.Bootstrap()...))
	must.NoError(s.t, errors.Join(s.group.Stop(), s.group.Verify(ctx, s.Bootstrap()...)))
	if got := strings.Count(s.operate(ctx, "consume", "payments", "-o", "start", "-e", "--isolation", "uncommitted"), "payment-"); got != s.transactions*sitePartitions {
		s.t.Errorf("got %d records of %d transactions", got, s.transactions)
	}
	must.NoError(s.t, s.AwaitSameLogs(ctx, "orders", "payments"))
	if b := (operator{s.t, s.Cluster}).brokers(ctx)[len(s.Nodes())-1]; b.Replicas > 0 {
		s.t.Errorf("the tiebreaker has replicas: %+v", b)
	}
	s.t.Logf("%d records were acknowledged", s.load.Acked())
}

// fallIntoTheTraps creates topics that depend on one site, and follows the advice of health.
func (s *sites) fallIntoTheTraps(ctx context.Context) {
	if len(s.in[east]) == 1 {
		operator{s.t, s.Cluster}.fails(ctx, "topic create three --replicas 3", "cordoned")
		return
	}
	follow := func(advice string, command ...string) {
		s.t.Helper()
		awaitHealth(ctx, s.t, s.Node(1), advice, func(r health.Report) bool {
			return strings.Contains(fmt.Sprint(problemsOf(r, "rack-loss")), advice)
		})
		s.operate(ctx, command...)
	}
	s.operate(ctx, "topic", "create", "three", "--replicas", "3", "--config", "quorate.replication="+s.Backend)
	follow("otherwise set quorate.replication=isr", "topic", "alter", "three", "--config", "quorate.replication=isr")
	follow("set the topic's min.insync.replicas to 1", "topic", "alter", "three", "--config", "min.insync.replicas=1")
	must.NoError(s.t, s.CreateTopicOn(ctx, "lopsided", 1, s.in[east]...))
	s.configure(ctx, "lopsided", "min.insync.replicas", "1")
	follow("; run quorate cluster rebalance", "cluster", "rebalance")
	s.awaitWhole(ctx, east)
}
