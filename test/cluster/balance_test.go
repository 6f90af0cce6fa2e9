//go:build integration

package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/test/must"
)

// operator runs commands against a cluster.
type operator struct {
	t *testing.T
	c *lab.Cluster
}

func (o operator) command(ctx context.Context, line string) (cmd *exec.Cmd, stdout, stderr *bytes.Buffer) {
	cmd = exec.CommandContext(ctx, binary, append(strings.Fields(line), "--bootstrap", strings.Join(o.c.Bootstrap(), ","))...)
	stdout, stderr = &bytes.Buffer{}, &bytes.Buffer{}
	cmd.Stdout, cmd.Stderr = stdout, stderr
	return cmd, stdout, stderr
}

func (o operator) run(ctx context.Context, line string) string {
	o.t.Helper()
	cmd, stdout, stderr := o.command(ctx, line)
	if err := cmd.Run(); err != nil {
		o.t.Fatalf("quorate %s: %v\n%s%s", line, err, stdout, stderr)
	}
	return stdout.String()
}

func (o operator) fails(ctx context.Context, line, want string) {
	o.t.Helper()
	cmd, stdout, stderr := o.command(ctx, line)
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != 1 || !strings.Contains(stderr.String(), want) {
		o.t.Fatalf("quorate %s: %v, want a failure with %q\n%s%s", line, err, want, stdout, stderr)
	}
}

func (o operator) brokers(ctx context.Context) (list []adminclient.Broker) {
	o.t.Helper()
	must.NoError(o.t, json.Unmarshal([]byte(o.run(ctx, "broker list -o json")), &list))
	return list
}

// wantEven checks that these brokers hold everything, in equal shares.
func (o operator) wantEven(ctx context.Context, ids ...int32) {
	o.t.Helper()
	var replicas, leads []int
	for _, b := range o.brokers(ctx) {
		if slices.Contains(ids, b.ID) {
			replicas, leads = append(replicas, b.Replicas), append(leads, b.Leads)
		} else if b.Replicas > 0 || !b.Cordoned {
			o.t.Errorf("got %+v, want an empty, cordoned broker", b)
		}
	}
	if slices.Max(replicas)-slices.Min(replicas) > 1 || slices.Max(leads)-slices.Min(leads) > 1 {
		o.t.Errorf("brokers %v hold %v replicas and lead %v partitions", ids, replicas, leads)
	}
}

func (o operator) awaitBroker(ctx context.Context, id int32, fenced bool) {
	o.t.Helper()
	client, err := lab.Client(o.c.Bootstrap()...)
	must.NoError(o.t, err)
	defer client.Close()
	must.NoError(o.t, lab.Await(ctx, "the state of a broker", func(ctx context.Context) (bool, string) {
		for _, n := range o.c.Nodes() {
			if !n.Running() {
				continue
			}
			list, _, err := adminclient.RegisteredBrokers(ctx, client.Broker(n.ID))
			if err != nil || !slices.ContainsFunc(list, func(b adminclient.Broker) bool { return b.ID == id && b.Fenced == fenced }) {
				return false, "another state on " + n.Client
			}
		}
		return true, ""
	}))
}

// A cluster grows and shrinks under load. Runs are interrupted, and brokers die while partitions move.
//
//test:long /hashicorp-raft
//test:long -topics /etcd-raft
//test:stress /etcd-raft
//test:stress -topics /hashicorp-raft
func TestRebalanceAndDrainUnderLoad(t *testing.T) {
	const partitions, bulkRecords = 12, 40
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx, o := within(t, 2*time.Minute), operator{t, c}
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), "load", partitions, 3, nil))
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), "bulk", partitions, 3, map[string]*string{"leader.replication.throttled.replicas": new("0:1")}))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.ProducerBatchMaxBytes(20_000), kgo.MetadataMinAge(100*time.Millisecond))
		must.NoError(t, err)
		defer client.Close()
		var bulk []*kgo.Record
		for n := range int32(partitions * bulkRecords) {
			bulk = append(bulk, &kgo.Record{Topic: "bulk", Partition: n % partitions, Value: make([]byte, 10_000)})
			rand.Read(bulk[n].Value)
		}
		must.NoError(t, client.ProduceSync(ctx, bulk...).FirstErr())
		o.run(ctx, "broker config set leader.replication.throttled.rate=123456789")
		load, err := lab.StartWorkload(ctx, c.Bootstrap(), "load", partitions, 200, 2)
		must.NoError(t, err)
		for _, id := range []int{4, 5} {
			n, err := c.Add(id, c.Node(1))
			must.NoError(t, err)
			must.NoError(t, n.Start())
			must.NoError(t, n.AwaitReady(ctx))
			o.awaitBroker(ctx, int32(id), false)
		}

		// At this rate, a partition of bulk takes minutes.
		moving := func() (n int) {
			resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, client)
			must.NoError(t, err)
			for _, topic := range resp.Topics {
				n += len(topic.Partitions)
			}
			return n
		}
		interrupt := func(line string) {
			slow, _, stderr := o.command(ctx, line+" --throttle 1kB --parallel 3")
			must.NoError(t, slow.Start())
			must.NoError(t, lab.Await(ctx, "three moves", func(context.Context) (bool, string) { return moving() >= 3, "fewer" }))
			must.NoError(t, load.AwaitProgress(ctx, 100))
			must.NoError(t, slow.Process.Signal(os.Interrupt))
			if err := slow.Wait(); slow.ProcessState.ExitCode() != 130 || !strings.Contains(stderr.String(), "3 partitions are still moving, throttled to 1000 B/s; run the command again to finish\n") {
				t.Fatalf("%s: %v\n%s", line, err, stderr)
			}
		}
		interrupt("cluster rebalance")
		if plan := o.run(ctx, "cluster rebalance --dry-run"); strings.Count(plan, "under way") != 3 || !strings.Contains(plan, " MiB)") {
			t.Errorf("the plan lacks the moves under way, or the bytes:\n%s", plan)
		}
		o.run(ctx, "cluster rebalance --throttle 20MB")
		o.wantEven(ctx, 1, 2, 3, 4, 5)
		if again := o.run(ctx, "cluster rebalance"); !strings.Contains(again, "nothing to move") {
			t.Errorf("a second run:\n%s", again)
		}
		if settings := o.run(ctx, "broker config get"); strings.Contains(settings, "reassignment") || !strings.Contains(settings, "123456789") {
			t.Errorf("want only the operator's own throttle:\n%s", settings)
		}
		if topic := o.run(ctx, "topic describe bulk"); !strings.Contains(topic, "0:1") {
			t.Errorf("the topic lost its throttled replicas:\n%s", topic)
		}

		// A broker that a drain copies to dies. Draining that one too redirects the moves.
		interrupt("broker drain 5")
		resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, client)
		must.NoError(t, err)
		dead := c.Node(int(resp.Topics[0].Partitions[0].AddingReplicas[0]))
		must.NoError(t, dead.Kill())
		o.awaitBroker(ctx, int32(dead.ID), true)
		o.fails(ctx, "broker drain 5 --throttle 0 --timeout 3s", "which is down")
		remaining := slices.DeleteFunc([]int32{1, 2, 3, 4}, func(id int32) bool { return int(id) == dead.ID })
		o.run(ctx, "broker drain 5 "+strconv.Itoa(dead.ID))
		o.run(ctx, "cluster rebalance")
		o.wantEven(ctx, remaining...)

		// The cordons hold after a restart, also for the topics that the cluster creates.
		must.NoError(t, dead.Start())
		must.NoError(t, dead.AwaitReady(ctx))
		o.awaitBroker(ctx, int32(dead.ID), false)
		restarted, err := lab.Client(dead.Client) // the other client's connection to it is dead
		must.NoError(t, err)
		defer restarted.Close()
		dirs, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, restarted.Broker(dead.ID))
		must.NoError(t, err)
		if !dirs.Dirs[0].IsCordoned {
			t.Errorf("DescribeLogDirs v%d shows no cordon", dirs.Version)
		}
		must.NoError(t, kadm.NewClient(restarted).FindGroupCoordinators(ctx, "group").Error())
		o.run(ctx, "cluster rebalance")
		o.wantEven(ctx, remaining...)

		must.NoError(t, load.AwaitProgress(ctx, 100))
		must.NoError(t, load.Stop(ctx))
		must.NoError(t, load.Verify(ctx, c.Bootstrap()...))
		awaitReplicated(ctx, t, c, "load", "bulk")
		for p := range int32(partitions) {
			records, err := lab.ReadPartition(ctx, c.Bootstrap(), "bulk", p)
			must.NoError(t, err)
			if len(records) != bulkRecords || !bytes.Equal(records[0].Value, bulk[p].Value) {
				t.Errorf("bulk-%d has %d records, or other ones", p, len(records))
			}
		}
	})
}

// A drain moves what it can off a dead broker, and names the partitions that only that broker has.
func TestDrainOfADeadBrokerWithTheOnlyReplica(t *testing.T) {
	c := start(t, lab.Options{Backend: backends[0], Nodes: 3})
	ctx, o := within(t, time.Minute), operator{t, c}
	must.NoError(t, c.CreateTopicOn(ctx, "single", 1, c.Node(3)))
	must.NoError(t, c.CreateTopicOn(ctx, "double", 1, c.Node(3), c.Node(1)))
	must.NoError(t, c.Node(3).Kill())
	o.awaitBroker(ctx, 3, true)
	o.fails(ctx, "broker drain 3", "1 partition without a leader cannot move off broker 3: single-0")
	if b := o.brokers(ctx)[2]; b.Replicas != 1 || !b.Cordoned {
		t.Errorf("got %+v, want a cordoned broker with one replica", b)
	}
	o.run(ctx, "topic delete single")
	o.run(ctx, "broker drain 3")
	o.run(ctx, "broker unregister 3")
}
