//go:build integration

package cluster

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/must"
)

var transactionsTime = flag.Duration("transactions", 20*time.Second, "how long TestExactlyOnce injects faults into each backend, after those of every run")

// chainTopics is the path that a record takes: each hop consumes one topic and produces to the next.
var chainTopics = []string{"chain-0", "chain-1", "chain-2", "chain-3"}

const (
	zombieTopic     = "zombies"
	chainPartitions = 3
	// transactionTimeout is short because a transaction that a killed client leaves open blocks readers.
	transactionTimeout = 10 * time.Second
	// chainSession is short for the same reason: a member that could not leave keeps its partitions.
	chainSession = 12 * time.Second
)

// TestExactlyOnce runs a chain of three hops in two groups while faults are injected. Under
// read_committed each record of the first topic is in the last one exactly once. All topics, those of the coordinators
// included, begin on in-sync replicas, move to the backend and then move one by one, so that a transaction spans several
// mechanisms.
//
//test:gate -transactions=0s /etcd-raft
//test:long -transactions=40s -seed=1 /hashicorp-raft
//test:stress -transactions=5m -seed=${SEED}
//test:stress -plugin=omnipaxos -topics -transactions=5m -seed=${SEED} /omnipaxos
func TestExactlyOnce(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) { exactlyOnce(t, backend) })
	}
}

func exactlyOnce(t *testing.T, backend string) {
	seed := *chaosSeed
	if seed == 0 {
		seed = uint64(time.Now().UnixNano())
	}
	var events timeline
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("repeat with -transactions %v -seed %d; timeline:\n%v", *transactionsTime, seed, events)
		}
	})
	c := start(t, lab.Options{Backend: backend, Nodes: 3, Proxies: true, Kafka: chainSettings(), TopicLimits: shortLimits()})
	ctx := within(t, *transactionsTime+4*time.Minute)
	ch := startChain(ctx, t, c)
	s := newSchedule(c, seed)
	moving := append([]string{"__consumer_offsets", "__transaction_state"}, chainTopics...)
	aimed := []fault{ // each node also leads partitions of the chain
		killCoordinator(c, transactionCoordinator, "feeder"), killCoordinator(c, groupCoordinator, "chain-0"), killPlugin(c.Node(1)),
		killCoordinator(c, transactionCoordinator, "hop-1-1"), killCoordinator(c, groupCoordinator, "chain-1"), killPlugin(c.Node(2)),
	}
	for _, st := range s.opening(aimed[0]) {
		ch.awaitCommit(ctx, t)
		events.record(time.Now(), st)
		must.NoError(t, st.run(ctx))
	}
	for n, st := range s.steps(*transactionsTime) {
		if n%3 == 0 {
			st.faults = []fault{aimed[n/3%len(aimed)]}
			ch.awaitCommit(ctx, t) // a fault that hits idle clients proves nothing
		}
		if n%6 == 1 {
			st.faults = []fault{s.leadingPluginFault(backend, zombieTopic)}
		}
		if n > 1 {
			st.faults = append([]fault{s.move(moving[s.random.IntN(len(moving))])}, st.faults...)
		}
		events.record(time.Now(), st)
		must.NoError(t, st.run(ctx))
		must.NoError(t, allAlive(c))
	}
	events.record(time.Now(), "all faults are repaired")
	for _, n := range c.Nodes() {
		must.NoError(t, n.AwaitReady(ctx))
	}
	ch.finish(ctx, t)
	awaitReplicated(ctx, t, c, append(moving, zombieTopic)...)
	t.Logf("seed %d, %d transactions fed, %d by hops\n%v", seed, len(ch.outcome), ch.hopped.Load(), events)
}

// The outcomes of a transaction, as its producer knows them. Record values carry the intended one.
const (
	committed = "committed"
	aborted   = "aborted"
	unknown   = "unknown"
)

// chain holds the test's clients and their state.
type chain struct {
	application
	hopped  atomic.Int64 // committed transactions of the hops
	failed  atomic.Int64 // transactions of the feeder and the hops that ended with an error
	arrived atomic.Bool  // the last hop has committed

	stopFeeders, stopHops func()

	mu      sync.Mutex
	outcome map[int]string // outcomes of the transactions that feed the first topic
	zombies []string       // commits of fenced producers that were acknowledged
}

// chainSettings returns the settings that a cluster needs for a chain.
func chainSettings() map[string]any {
	return map[string]any{
		"transaction.state.log.num.partitions": coordinatorPartitions,
		"group.consumer.session.timeout.ms":    chainSession.Milliseconds(),
		"group.consumer.heartbeat.interval.ms": 1000,
	}
}

// startChain creates the topics and starts the clients.
func startChain(ctx context.Context, t *testing.T, c *lab.Cluster) *chain {
	t.Helper()
	return anonymous(c).startChain(ctx, t, c)
}

func (a application) startChain(ctx context.Context, t *testing.T, c *lab.Cluster) *chain {
	t.Helper()
	for _, topic := range append([]string{zombieTopic}, chainTopics...) {
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, chainPartitions, 3, nil))
	}
	working, stop := context.WithCancel(ctx)
	t.Cleanup(stop)
	feeding, full := context.WithCancel(working)
	var feeders, hops sync.WaitGroup
	ch := &chain{
		application: a, outcome: map[int]string{},
		stopFeeders: func() { full(); feeders.Wait() },
		stopHops:    func() { stop(); hops.Wait() },
	}
	feeders.Go(func() { ch.feed(feeding) })
	feeders.Go(func() { ch.runZombies(feeding) })
	for hop := range len(chainTopics) - 1 {
		for member := range 2 {
			hops.Go(func() { ch.hop(working, hop, member) })
		}
	}
	return ch
}

// finish lets every record reach the last topic, stops the clients and checks the guarantees.
func (ch *chain) finish(ctx context.Context, t *testing.T) {
	t.Helper()
	ch.stopFeeders()
	ch.settle(ctx, t)
	ch.awaitEnd(ctx, t)
	ch.stopHops()
	ch.verify(ctx, t)
}

func (ch *chain) opts(id string, more ...kgo.Opt) []kgo.Opt {
	return slices.Concat(ch.login(), []kgo.Opt{
		kgo.SeedBrokers(ch.bootstrap...), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(50 * time.Millisecond), kgo.TransactionalID(id),
		kgo.TransactionTimeout(transactionTimeout), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RetryTimeout(15 * time.Second),
	}, more)
}

// awaitCommit waits until a hop commits another transaction.
func (ch *chain) awaitCommit(ctx context.Context, t *testing.T) {
	t.Helper()
	before := ch.hopped.Load()
	must.NoError(t, lab.Await(ctx, "a commit (stuck transaction)", func(context.Context) (bool, string) {
		return ch.hopped.Load() > before, fmt.Sprint(before, " commits")
	}))
}

// feed produces transactions of a record for each partition; every fifth is aborted.
func (ch *chain) feed(ctx context.Context) {
	for n := 0; ctx.Err() == nil; {
		client, err := kgo.NewClient(ch.opts("feeder")...)
		if err != nil {
			panic(err) // the options are wrong
		}
		for healthy := true; healthy && ctx.Err() == nil; n++ {
			outcome := ch.feedOne(ctx, client, n, n%5 != 4)
			ch.mu.Lock()
			ch.outcome[n] = outcome
			ch.mu.Unlock()
			if healthy = outcome != unknown; !healthy {
				ch.failed.Add(1)
			}
			sleep.For(ctx, ch.pace)
		}
		client.Close()
	}
}

func (ch *chain) feedOne(ctx context.Context, client *kgo.Client, n int, commit bool) string {
	if client.BeginTransaction() != nil {
		return unknown
	}
	intent := committed
	if !commit {
		intent = aborted
	}
	produced := kgo.AbortingFirstErrPromise(client)
	for p := range int32(chainPartitions) {
		client.Produce(ctx, &kgo.Record{Topic: chainTopics[0], Partition: p, Value: fmt.Appendf(nil, "%d/%d/%s", n, p, intent)}, produced.Promise())
	}
	if produced.Err() != nil {
		return unknown
	}
	if client.EndTransaction(ctx, kgo.TransactionEndTry(commit)) != nil {
		return unknown
	}
	return intent
}

// hop stamps records and passes them to the next topic in transactions; every fourth is aborted. The first
// two hops share a classic group, in which one member of each speaks the classic transaction
// protocol. The last hop's group uses the KIP-848 protocol.
func (ch *chain) hop(ctx context.Context, hop, member int) {
	group := fmt.Sprintf("chain-%d", hop/2)
	opts := ch.opts(fmt.Sprintf("hop-%d-%d", hop, member),
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(chainTopics[hop]), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(time.Second),
		kgo.SessionTimeout(chainSession), kgo.RebalanceTimeout(chainSession), kgo.HeartbeatInterval(time.Second))
	switch {
	case hop == 2:
		opts = append(opts, kgo.ServerSideBalancer())
	case member == 1:
		opts = append(opts, kgo.MaxVersions(kversion.V3_5_0()))
	}
	for n := 0; ctx.Err() == nil; {
		session, err := kgo.NewGroupTransactSession(opts...)
		if err != nil {
			panic(err)
		}
		for healthy := true; healthy && ctx.Err() == nil; n++ {
			if healthy = ch.hopOnce(ctx, session, chainTopics[hop+1], n%4 != 3); !healthy {
				ch.failed.Add(1)
			}
		}
		session.Close()
	}
}

func (ch *chain) hopOnce(ctx context.Context, session *kgo.GroupTransactSession, to string, commit bool) (healthy bool) {
	fetches := session.PollRecords(ctx, 50)
	if fetches.NumRecords() == 0 {
		return true
	}
	if session.Begin() != nil {
		return false
	}
	produced := kgo.AbortingFirstErrPromise(session.Client())
	fetches.EachRecord(func(r *kgo.Record) {
		value := string(r.Value) + "/" + to
		if !commit {
			value = strings.Replace(value, committed, aborted, 1)
		}
		session.Produce(ctx, &kgo.Record{Topic: to, Partition: r.Partition, Value: []byte(value)}, produced.Promise())
	})
	ok := produced.Err() == nil
	did, err := session.End(ctx, kgo.TransactionEndTry(commit && ok))
	if did {
		ch.hopped.Add(1)
		if to == chainTopics[len(chainTopics)-1] {
			ch.arrived.Store(true)
		}
	}
	return err == nil && ok
}

// runZombies has a producer commit after another one has taken its transactional id.
func (ch *chain) runZombies(ctx context.Context) {
	for n := 0; ctx.Err() == nil; n++ {
		zombie, err := kgo.NewClient(ch.opts("zombie")...)
		if err != nil {
			panic(err)
		}
		young, err := kgo.NewClient(ch.opts("zombie")...)
		if err != nil {
			panic(err)
		}
		write := func(c *kgo.Client, value string) error {
			if err := c.BeginTransaction(); err != nil {
				return err
			}
			return c.ProduceSync(ctx, &kgo.Record{Topic: zombieTopic, Value: []byte(value)}).FirstErr()
		}
		if write(zombie, fmt.Sprint("zombie ", n)) == nil && write(young, fmt.Sprint("young ", n)) == nil {
			if zombie.EndTransaction(ctx, kgo.TryCommit) == nil {
				ch.mu.Lock()
				ch.zombies = append(ch.zombies, fmt.Sprint(n))
				ch.mu.Unlock()
			}
		}
		_ = young.EndTransaction(ctx, kgo.TryCommit) // it may fail: faults are being injected
		zombie.Close()
		young.Close()
		sleep.For(ctx, 10*ch.pace)
	}
}

// settle resolves the transactions with unknown outcomes. Each must be complete or entirely absent.
func (ch *chain) settle(ctx context.Context, t *testing.T) {
	t.Helper()
	client, err := lab.ClientWith(ch.login(), ch.bootstrap...)
	must.NoError(t, err)
	defer client.Close()
	must.NoError(t, lab.Await(ctx, "the end of the first transactions (stuck transaction)", func(ctx context.Context) (bool, string) {
		return isStable(ctx, kadm.NewClient(client), chainTopics[0])
	}))
	there := map[int]int{}
	for _, r := range ch.readCommitted(ctx, t, chainTopics[0]) {
		n, _, _ := parseValue(r)
		there[n]++
	}
	for n, outcome := range ch.outcome {
		switch {
		case outcome != unknown:
		case there[n] == 0:
			ch.outcome[n] = aborted
		default:
			ch.outcome[n] = committed
		}
		if there[n] > 0 && there[n] < chainPartitions {
			t.Errorf("torn transaction: %s has %d of %d records of transaction %d", chainTopics[0], there[n], chainPartitions, n)
		}
	}
}

// awaitEnd waits until every record committed to the first topic is in the last one.
func (ch *chain) awaitEnd(ctx context.Context, t *testing.T) {
	t.Helper()
	consumer, err := lab.NewClient(ch.login(), kgo.SeedBrokers(ch.bootstrap...), kgo.ConsumeTopics(chainTopics[len(chainTopics)-1]),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	must.NoError(t, err)
	defer consumer.Close()
	missing := map[string]bool{}
	for n, outcome := range ch.outcome {
		for p := range chainPartitions {
			if outcome == committed {
				missing[fmt.Sprintf("%d/%d", n, p)] = true
			}
		}
	}
	patience, cancel := context.WithTimeout(ctx, lab.Slack*time.Minute)
	defer cancel()
	for len(missing) > 0 && patience.Err() == nil {
		consumer.PollFetches(patience).EachRecord(func(r *kgo.Record) {
			n, p, _ := parseValue(r)
			delete(missing, fmt.Sprintf("%d/%d", n, p))
		})
	}
	for record := range missing {
		t.Errorf("lost write: %s and %d more are not in %s", record, len(missing)-1, chainTopics[len(chainTopics)-1])
		break
	}
}

func parseValue(r *kgo.Record) (n, partition int, intent string) {
	if _, err := fmt.Sscanf(strings.ReplaceAll(string(r.Value), "/", " "), "%d %d %s", &n, &partition, &intent); err != nil {
		panic(fmt.Sprintf("%q: %v", r.Value, err))
	}
	return n, partition, intent
}

// verify reads every topic to its end and checks the guarantees.
func (ch *chain) verify(ctx context.Context, t *testing.T) {
	t.Helper()
	if len(ch.zombies) > 0 {
		t.Errorf("zombie commit: acknowledged to fenced producers %v", ch.zombies)
	}
	client, err := lab.ClientWith(ch.login(), ch.bootstrap...)
	must.NoError(t, err)
	defer client.Close()
	must.NoError(t, ch.awaitStable(ctx, kadm.NewClient(client)))
	for _, topic := range chainTopics {
		seen := map[string]int{}
		for _, r := range ch.readCommitted(ctx, t, topic) {
			n, p, intent := parseValue(r)
			seen[fmt.Sprintf("%d/%d", n, p)]++
			if intent != committed || ch.outcome[n] == aborted {
				t.Errorf("aborted read: %s has %s at offset %d of partition %d", topic, r.Value, r.Offset, r.Partition)
			}
		}
		for n, outcome := range ch.outcome {
			for p := range chainPartitions {
				switch count := seen[fmt.Sprintf("%d/%d", n, p)]; {
				case count > 1:
					t.Errorf("duplicate: %s has %d/%d %d times", topic, n, p, count)
				case count == 0 && outcome == committed:
					t.Errorf("lost write: %s does not have %d/%d", topic, n, p)
				}
			}
		}
	}
	for _, r := range ch.readCommitted(ctx, t, zombieTopic) {
		if strings.HasPrefix(string(r.Value), "zombie") {
			t.Errorf("zombie commit: %s has %s, whose producer was fenced before it committed", zombieTopic, r.Value)
		}
	}
}

// awaitStable waits until no transaction is open: neither for its coordinator nor in a partition.
func (ch *chain) awaitStable(ctx context.Context, admin *kadm.Client) error {
	return lab.Await(ctx, "the end of every transaction (stuck transaction)", func(ctx context.Context) (bool, string) {
		open, err := admin.ListTransactions(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort"})
		if err != nil || len(open) > 0 {
			return false, fmt.Sprintf("%v, %v", open, err)
		}
		return isStable(ctx, admin, append([]string{zombieTopic, "__consumer_offsets"}, chainTopics...)...)
	})
}

// isStable reports whether read_committed reaches the end of every partition.
func isStable(ctx context.Context, admin *kadm.Client, topics ...string) (ok bool, why string) {
	stable, err := admin.ListCommittedOffsets(ctx, topics...)
	if err != nil {
		return false, err.Error()
	}
	ends, err := admin.ListEndOffsets(ctx, topics...)
	if err != nil {
		return false, err.Error()
	}
	ends.Each(func(end kadm.ListedOffset) {
		if at, ok := stable.Lookup(end.Topic, end.Partition); !ok || end.Err != nil || at.Err != nil || at.Offset != end.Offset {
			why = fmt.Sprintf("%s-%d is stable up to %d of %d", end.Topic, end.Partition, at.Offset, end.Offset)
		}
	})
	return why == "", why
}

// readCommitted reads a topic as transactional consumers see it. Each partition ends with a marker.
func (ch *chain) readCommitted(ctx context.Context, t *testing.T, topic string) (records []*kgo.Record) {
	t.Helper()
	consumer, err := lab.NewClient(ch.login(), kgo.SeedBrokers(ch.bootstrap...), kgo.ConsumeTopics(topic), kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	must.NoError(t, err)
	defer consumer.Close()
	ends, err := kadm.NewClient(consumer).ListCommittedOffsets(ctx, topic)
	must.NoError(t, err)
	must.NoError(t, ends.Error())
	left := map[int32]int64{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			left[o.Partition] = o.Offset - 1
		}
	})
	reading, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for len(left) > 0 {
		fetches := consumer.PollFetches(reading)
		if reading.Err() != nil {
			t.Fatalf("%s is not readable to its end; last offsets of partitions that are missing: %v", topic, left)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
			if last, ok := left[r.Partition]; ok && r.Offset >= last {
				delete(left, r.Partition)
			}
		})
	}
	return records
}
