package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/test/lab"
)

const (
	manyTopics     = 10_000
	changesPerTurn = 100
)

// change makes the nth change of one kind to a cluster's metadata.
type change struct {
	name string
	make func(ctx context.Context, admin *kadm.Client, n int) error
}

var changes = []change{
	{"one more topic", func(ctx context.Context, admin *kadm.Client, n int) error {
		_, err := admin.CreateTopic(ctx, 1, 3, nil, fmt.Sprint("new.", n))
		return err
	}},
	{"a leader change", moveLeader},
	{"a changed setting", func(ctx context.Context, admin *kadm.Client, n int) error {
		altered, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new(strconv.Itoa(1e9 + n))}}, "changing")
		if err != nil {
			return err
		}
		return altered[0].Err
	}},
}

// moveLeader prefers the next replica, and elects it.
func moveLeader(ctx context.Context, admin *kadm.Client, n int) error {
	var req kadm.AlterPartitionAssignmentsReq
	req.Assign("changing", 0, []int32{int32((n+1)%3 + 1), int32((n+2)%3 + 1), int32(n%3 + 1)})
	assigned, err := admin.AlterPartitionAssignments(ctx, req)
	if err = errors.Join(err, assigned.Error()); err != nil {
		return err
	}
	elected, err := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{"changing": {0: {}}})
	return errors.Join(err, elected["changing"][0].Err)
}

// changeCost compares the CPU time of a metadata change in an empty cluster and in a large one.
func changeCost(ctx context.Context, r *runner) ([]figure, error) {
	t := table{}
	for _, size := range []int{0, manyTopics} {
		if err := r.measureChanges(ctx, size, t); err != nil {
			return nil, fmt.Errorf("beside %d topics: %w", size, err)
		}
	}
	var out []figure
	for _, c := range changes {
		out = append(out, growth(fmt.Sprintf("%s beside %d topics and beside none: CPU-ms", c.name, manyTopics), 2, t, manyTopics, 0, c.name))
	}
	return out, nil
}

// growth compares a quantity in a large and in a small cluster.
func growth(name string, most float64, t table, large, small int, quantity string) figure {
	l, s := strconv.Itoa(large), strconv.Itoa(small)
	ratio := t.ratio(l, s, quantity)
	seen := fmt.Sprintf("%.2f x: %s and %s", ratio, t[l][quantity].seen("%.2f"), t[s][quantity].seen("%.2f"))
	return judged(name, fmt.Sprintf("<= %g x", most), seen, ratio <= most, t)
}

// measureChanges adds samples of each change, in a new cluster with the given number of topics.
func (r *runner) measureChanges(ctx context.Context, topics int, t table) error {
	s, err := r.startQuorate(ctx, r.binary, "always", 3)
	if err != nil {
		return err
	}
	defer s.stop()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.bootstrap...))
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(patience.Milliseconds()))
	if err := createTopics(ctx, admin, topics); err != nil {
		return err
	}
	if err := s.cluster.CreateTopicOn(ctx, "changing", 1, s.cluster.Nodes()...); err != nil {
		return err
	}
	if err := s.awaitIdle(ctx); err != nil {
		return err
	}
	defer r.profile(ctx, s, fmt.Sprint("changes-", topics), 0)()
	for turn := range choose(r, 3, 9) {
		for _, c := range changes {
			cpu, err := s.cpuOf(func() (err error) {
				for n := 0; n < changesPerTurn && err == nil; n++ {
					err = c.make(ctx, admin, turn*changesPerTurn+n)
				}
				return errors.Join(err, s.awaitIdle(ctx)) // followers finish later
			})
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			t.add(strconv.Itoa(topics), c.name, cpu.Seconds()*1000/changesPerTurn)
			fmt.Fprintf(r.log, "%5d topics, %s: %v\n", topics, c.name, cpu/changesPerTurn)
		}
	}
	return nil
}

// createTopics creates idle topics with one partition, three replicas and a setting each.
func createTopics(ctx context.Context, admin *kadm.Client, count int) error {
	const perRequest = 100
	for from := 0; from < count; from += perRequest {
		var names []string
		for n := from; n < min(count, from+perRequest); n++ {
			names = append(names, fmt.Sprint("idle.", n))
		}
		created, err := admin.CreateTopics(ctx, 1, 3, map[string]*string{"retention.ms": new("-1")}, names...)
		if err = errors.Join(err, created.Error()); err != nil {
			return err
		}
	}
	return nil
}

// awaitIdle waits until the servers use less than a third of a core.
func (s *server) awaitIdle(ctx context.Context) error {
	const window = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return lab.Await(ctx, "the servers are idle", func(ctx context.Context) (bool, string) {
		cpu, err := s.cpuOf(func() error { return pause(ctx, window) })
		return err == nil && cpu < window/3, fmt.Sprint("they used ", cpu, " of ", window, ": ", err)
	})
}
