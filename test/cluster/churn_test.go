//go:build integration

package cluster

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/must"
)

var churnTime = flag.Duration("churn", 20*time.Second, "how long members join and leave each group of TestGroupChurn")

const (
	churnTopic      = "churn"
	churnMembers    = 200
	churnPartitions = 240
)

// TestGroupChurn has 200 clients join and leave a group whose coordinator is killed halfway. No
// partition ever has two owners, and in the end every partition and every member is assigned.
//
//test:long -churn=20s /hashicorp-raft
//test:stress -churn=2m
func TestGroupChurn(t *testing.T) {
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		must.NoError(t, c.CreateTopic(within(t, time.Minute), c.Node(1), churnTopic, churnPartitions, 1, nil))
		for _, tt := range []struct {
			group   string
			classic int // how many members speak the classic protocol
		}{{"classic", churnMembers}, {"consumer", 0}, {"mixed", churnMembers / 2}} {
			t.Run(tt.group, func(t *testing.T) { churn(t, c, tt.group, tt.classic) })
		}
	})
}

func churn(t *testing.T, c *lab.Cluster, group string, classic int) {
	ctx, stop := context.WithTimeout(t.Context(), *churnTime+lab.Slack*time.Minute)
	var members, churning sync.WaitGroup
	defer members.Wait()
	defer stop()
	o := &owners{t: t, of: map[int32]*kgo.Client{}, stopped: map[*kgo.Client]bool{}}
	end := time.Now().Add(*churnTime)
	for i := range churnMembers {
		opts := []kgo.Opt{
			kgo.SeedBrokers(c.Bootstrap()...), kgo.AlwaysRetryEOF(), kgo.DisableClientMetrics(), kgo.ConsumerGroup(group), kgo.ConsumeTopics(churnTopic),
			kgo.OnPartitionsAssigned(o.claim), kgo.OnPartitionsRevoked(o.release), kgo.OnPartitionsLost(o.release),
		}
		if i >= classic {
			opts = append(opts, kgo.ServerSideBalancer())
		}
		churning.Add(1)
		members.Go(func() {
			sleep.For(ctx, rand.N(*churnTime/6))
			for ctx.Err() == nil {
				life := *churnTime/20 + rand.N(*churnTime/2)
				if life > time.Until(end) {
					break
				}
				living, leave := context.WithTimeout(ctx, life)
				o.member(living, opts)
				leave()
			}
			churning.Done()
			o.member(ctx, opts)
		})
	}
	sleep.For(ctx, *churnTime/2)
	must.NoError(t, step{faults: []fault{killCoordinator(c, groupCoordinator, group)}, hold: 3 * time.Second}.run(ctx))
	sleep.For(ctx, time.Until(end))
	churning.Wait()
	must.NoError(t, lab.Await(ctx, "a complete assignment", o.complete))
	must.NoError(t, c.Node(1).AwaitTopic(ctx, "__consumer_offsets", 3))
	o.mu.Lock()
	defer o.mu.Unlock()
	t.Logf("%d clients, %d partitions handed out; complete %v after the churn", o.clients, o.claims, time.Since(end).Round(time.Second))
}

// owners tracks which client owns each partition, by the callbacks that an application gets.
type owners struct {
	t               *testing.T
	mu              sync.Mutex
	of              map[int32]*kgo.Client
	stopped         map[*kgo.Client]bool
	clients, claims int
}

// member is in the group until ctx ends.
func (o *owners) member(ctx context.Context, opts []kgo.Opt) {
	client, err := kgo.NewClient(opts...)
	if err != nil {
		o.t.Error(err)
		return
	}
	defer client.Close()
	o.mu.Lock()
	o.clients++
	o.mu.Unlock()
	for ctx.Err() == nil {
		client.PollFetches(ctx) // errors are expected while a broker is down
	}
	o.stop(client)
}

// stop releases the partitions of a client that has polled for the last time. If franz-go is closed
// in the middle of a revocation, it leaves the group without a callback for those partitions.
func (o *owners) stop(client *kgo.Client) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stopped[client] = true
	maps.DeleteFunc(o.of, func(_ int32, owner *kgo.Client) bool { return owner == client })
}

func (o *owners) claim(_ context.Context, client *kgo.Client, assigned map[string][]int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range assigned[churnTopic] {
		if other := o.of[p]; other != nil && other != client {
			o.t.Errorf("partition %d is assigned to %s while %s owns it", p, memberName(client), memberName(other))
		}
		if !o.stopped[client] {
			o.of[p] = client
		}
		o.claims++
	}
}

func memberName(client *kgo.Client) string {
	id, generation := client.GroupMetadata()
	return fmt.Sprintf("member %s of generation %d", id, generation)
}

func (o *owners) release(_ context.Context, client *kgo.Client, revoked map[string][]int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range revoked[churnTopic] {
		if o.of[p] == client {
			delete(o.of, p)
		}
	}
}

func (o *owners) complete(context.Context) (bool, string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	members := map[*kgo.Client]bool{}
	for _, client := range o.of {
		members[client] = true
	}
	return len(o.of) == churnPartitions && len(members) == churnMembers, fmt.Sprintf("%d partitions on %d members", len(o.of), len(members))
}
