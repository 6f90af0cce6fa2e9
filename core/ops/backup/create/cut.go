package create

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
)

// goal is the range of a partition to copy. It is valid only in the leader epoch of from.
type goal struct {
	from       source.Partition
	start, end int64
	asked      time.Time       // a time before end was read
	open       map[int64]int64 // see repository.Partition
	err        error           // why there is no goal
}

// stableGoals returns goals at the last stable offsets.
func (r *run) stableGoals(ctx context.Context, partitions []*partition) (map[source.Key]goal, error) {
	var names []string
	for _, p := range partitions {
		names = append(names, p.key.Topic)
	}
	slices.Sort(names)
	reader, asked := r.cluster.Reader(), time.Now()
	layout, err := reader.Layout(ctx, slices.Compact(names))
	if err != nil {
		return nil, err
	}
	goals := make(map[source.Key]goal, len(partitions))
	var led []source.Partition
	for _, p := range partitions {
		if from, err := clusterclient.Find(layout, p.id, p.key); err != nil {
			goals[p.key] = goal{err: err}
		} else {
			led = append(led, from)
		}
	}
	starts, ends := reader.Offsets(ctx, led, source.Start), reader.Offsets(ctx, led, source.Stable)
	for _, from := range led {
		start, end := starts[from.Key], ends[from.Key]
		goals[from.Key] = goal{from: from, start: start.Offset, end: end.Offset, asked: asked, err: cmp.Or(start.Err, end.Err)}
	}
	return goals, nil
}

// cut is the consistent state that a point stores: each transaction is either open, or has ended in all its partitions.
type cut struct {
	cluster *clusterclient.Cluster
	state   clusterclient.State
	began   time.Time
	ended   time.Time // after the groups' offsets were read

	partitions []source.Partition            // the partitions to copy
	internal   map[string][]source.Partition // the coordinators' partitions, by topic

	goals  map[source.Key]goal
	groups []*source.Group
}

// makeCut makes one attempt at a cut. ../DESIGN.md lists the steps.
func (r *run) makeCut(ctx context.Context) (_ *cut, err error) {
	c := &cut{cluster: r.cluster, began: time.Now(), internal: map[string][]source.Partition{}, goals: map[source.Key]goal{}}
	if c.state, err = r.cluster.State(ctx); err != nil {
		return nil, err
	}
	if err := c.locate(ctx, r.opts); err != nil {
		return nil, err
	}
	// Read the log starts before the groups' offsets, because Streams deletes the records that its group has committed. The
	// request also checks that the coordinators know their partitions; otherwise they would list too few groups.
	starts := c.cluster.Reader().Offsets(ctx, slices.Concat(c.partitions, c.internal[settings.OffsetsTopic]), source.Start)
	if err := source.AnyError(starts); err != nil {
		return nil, err
	}
	// Read share groups before the hold, to keep it short. They need a request each, and take part in no transaction.
	if c.groups, err = c.readGroups(ctx, nil); err != nil {
		return nil, err
	}
	c.groups = slices.DeleteFunc(c.groups, func(g *source.Group) bool { return !g.Share })
	if err := c.withCommitsHeld(ctx, func() error { return c.read(ctx, starts) }); err != nil {
		return nil, r.countHoldTimeout(err)
	}
	c.ended = time.Now()
	// Check that the coordinators still lead. One that has stepped down omits its groups without an error.
	stillLed := c.cluster.Reader().Offsets(ctx, c.internal[settings.OffsetsTopic], source.Start)
	if err := source.AnyError(stillLed); err != nil {
		return nil, err
	}
	return c, c.confirm(ctx, r.opts)
}

// countHoldTimeout makes err final once maxCuts holds have timed out, because each hold delays the clients' commits.
func (r *run) countHoldTimeout(err error) error {
	if errors.Is(err, kerr.RequestTimedOut) {
		r.holdTimeouts++
	}
	if r.holdTimeouts >= maxCuts {
		return clusterclient.Final(fmt.Errorf("%d holds took too long; run the command closer to the cluster, or when that is less busy: %w", r.holdTimeouts, err))
	}
	return err
}

var coordinatorTopics = []string{settings.OffsetsTopic, settings.TransactionsTopic}

func (c *cut) locate(ctx context.Context, opts Options) error {
	topics := opts.topics(c.state.Image)
	for _, name := range coordinatorTopics {
		if t, exists := c.state.Image.Topic(name); exists {
			topics = append(topics, t)
		}
	}
	all, err := c.cluster.LocateAll(ctx, c.state.Broker, topics)
	for _, p := range all {
		if settings.IsInternalTopic(p.Topic) {
			c.internal[p.Topic] = append(c.internal[p.Topic], p)
		} else {
			c.partitions = append(c.partitions, p)
		}
	}
	return err
}

// eachLeader calls f concurrently for the leaders of partitions.
func eachLeader(partitions []source.Partition, f func(broker int32, led []source.Partition) error) error {
	byLeader := map[int32][]source.Partition{}
	for _, p := range partitions {
		byLeader[p.Leader] = append(byLeader[p.Leader], p)
	}
	var all errgroup.Group
	for broker, led := range byLeader {
		all.Go(func() error { return f(broker, led) })
	}
	return all.Wait()
}

// withCommitsHeld calls f while the transaction coordinators delay commits. It fails if a transaction may have
// committed meanwhile.
func (c *cut) withCommitsHeld(ctx context.Context, f func() error) error {
	id := rand.Text()
	tell := func(call adminrpc.Call[backups.Held, struct{}]) error {
		return eachLeader(c.internal[settings.TransactionsTopic], func(broker int32, led []source.Partition) error {
			h := backups.Held{ID: id}
			for _, p := range led {
				h.Partitions = append(h.Partitions, p.Number)
			}
			_, err := call.Do(ctx, c.cluster.Broker(broker), h)
			return err
		})
	}
	err := tell(backups.Hold)
	if err == nil {
		err = f()
	}
	return cmp.Or(err, tell(backups.Release))
}

// readGroups returns the groups that are not in except. It asks each coordinator directly, so that none is missed.
func (c *cut) readGroups(ctx context.Context, except []*source.Group) (all []*source.Group, _ error) {
	known := map[string]bool{"": true} // a group with an empty name cannot be restored
	for _, g := range except {
		known[g.Name] = true
	}
	var mu sync.Mutex
	err := eachLeader(c.internal[settings.OffsetsTopic], func(broker int32, _ []source.Partition) error {
		groups, err := c.cluster.ReaderOf(broker).Groups(ctx, func(name string) bool { return !known[name] }, false)
		mu.Lock()
		defer mu.Unlock()
		for _, g := range groups {
			all, err = append(all, g), cmp.Or(err, g.Err)
		}
		return err
	})
	return all, err
}

// read reads the groups' offsets, the high watermarks and the open transactions, and sets the goals. The offsets come
// first, so that the point has the output for every record that a group has consumed.
func (c *cut) read(ctx context.Context, starts map[source.Key]source.Offset) error {
	groups, err := c.readGroups(ctx, c.groups)
	if err != nil {
		return err
	}
	c.groups = append(c.groups, groups...)
	ends := map[source.Key]source.Offset{}
	for _, some := range c.readOrder() {
		found, err := fromLeaders(some, func(led []source.Partition) (map[source.Key]source.Offset, error) {
			found := c.cluster.Reader().Offsets(ctx, led, source.End)
			return found, source.AnyError(found)
		})
		if err != nil {
			return err
		}
		maps.Copy(ends, found)
	}
	open, err := fromLeaders(c.partitions, func(led []source.Partition) (map[source.Key]map[int64]int64, error) {
		return c.cluster.Reader().OpenTransactions(ctx, led)
	})
	for _, p := range c.partitions {
		end := ends[p.Key].Offset
		maps.DeleteFunc(open[p.Key], func(_, first int64) bool { return first >= end })
		c.goals[p.Key] = goal{from: p, start: starts[p.Key].Offset, end: end, asked: c.began, open: open[p.Key]}
	}
	return err
}

// fromLeaders merges the answers of all leaders. It asks them concurrently, so that more brokers do not lengthen the hold.
func fromLeaders[T any](partitions []source.Partition, ask func(led []source.Partition) (map[source.Key]T, error)) (map[source.Key]T, error) {
	var mu sync.Mutex
	all := map[source.Key]T{}
	err := eachLeader(partitions, func(_ int32, led []source.Partition) error {
		found, err := ask(led)
		mu.Lock()
		defer mu.Unlock()
		maps.Copy(all, found)
		return err
	})
	return all, err
}

// readOrder orders the reads of the high watermarks, so that no record in the point refers to one outside it. Compacted
// topics come first, because they may refer to other records, as Connect's offsets do. Schemas come last.
func (c *cut) readOrder() (steps [3][]source.Partition) {
	for _, p := range c.partitions {
		step := 1
		if p.Topic == "_schemas" {
			step = 2
		} else if c.state.Config(p.Topic).Compacts() {
			step = 0
		}
		steps[step] = append(steps[step], p)
	}
	return steps
}

// confirm checks that the cut used current metadata. It fails if a live broker knows a newer leader or a new partition: a
// deposed leader may have reported an old end, and a transaction may have written to a partition that the cut lacks.
func (c *cut) confirm(ctx context.Context, opts Options) error {
	epochs := map[source.Key]source.Partition{}
	for _, p := range slices.Concat(c.partitions, c.internal[settings.OffsetsTopic], c.internal[settings.TransactionsTopic]) {
		epochs[p.Key] = p
	}
	live := slices.DeleteFunc(slices.Collect(c.state.Image.Brokers()), func(b *metadata.Broker) bool { return b.Fenced })
	return repository.Each(ctx, live, func(ctx context.Context, b *metadata.Broker) error {
		layout, err := c.cluster.ReaderOf(b.ID).Layout(ctx, nil)
		if err != nil && !mayLead(b.ID, c.state.Image) { // it cannot have become a leader, and may stay unreachable
			return ctx.Err()
		}
		for name, t := range layout.Topics {
			if !opts.wants(name) && !slices.Contains(coordinatorTopics, name) || c.state.Image.IsRestoring(t.ID) {
				continue
			}
			for _, p := range t.Partitions {
				if used := epochs[p.Key]; used.TopicID != p.TopicID || used.LeaderEpoch < p.LeaderEpoch {
					return fmt.Errorf("%v is new, or has a new leader", p.Key)
				}
			}
		}
		return err
	})
}

// mayLead reports whether a broker is in sync for any partition.
func mayLead(broker int32, img *metadata.Image) bool {
	for t := range img.Topics() {
		if slices.ContainsFunc(t.Partitions, func(p *metadata.Partition) bool { return slices.Contains(p.ISR, broker) }) {
			return true
		}
	}
	return false
}

// complete marks a point as complete, and adds the cut's metadata, open transactions and group offsets. The point's
// partitions must end at the cut.
func (c *cut) complete(point *repository.Point, clock *clustertime.Cluster) {
	point.Complete, point.Time, point.Metadata = true, clock.Date(c.began).UTC(), c.state.Snapshot
	point.Ended, point.Static = clock.Date(c.ended).UTC(), c.state.Static
	access := c.state.Access
	point.Policy = &repository.Policy{Enabled: c.state.EnforcesACLs, SuperUsers: access.SuperUsers, AllowIfNoACL: access.AllowIfNoACL}
	for _, t := range point.Topics {
		for n := range t.Partitions {
			t.Partitions[n].Open = c.goals[source.Key{Topic: t.Name, Number: int32(n)}].open
		}
	}
	slices.SortFunc(c.groups, func(a, b *source.Group) int { return cmp.Compare(a.Name, b.Name) })
	for _, g := range c.groups {
		for _, commit := range g.Commits {
			if _, copied := c.goals[commit.Key]; copied {
				point.Offsets = append(point.Offsets, repository.Offset{
					Group: g.Name, Share: g.Share, Topic: commit.Topic, Partition: commit.Number, Offset: commit.Offset, Metadata: []byte(commit.Metadata),
				})
			}
		}
	}
}
