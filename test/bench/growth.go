package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	manyTopics     = 10_000
	manyPartitions = 5000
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

// changeCost compares the CPU time of a metadata change in a large cluster and in an empty one.
func changeCost(ctx context.Context, r *runner) (rows []row, err error) {
	none, err := r.measureChanges(ctx, 0)
	if err != nil {
		return nil, err
	}
	many, err := r.measureChanges(ctx, manyTopics)
	if err != nil {
		return nil, err
	}
	for _, c := range changes {
		rows = append(rows, row{
			name: fmt.Sprintf("three nodes, %s beside %d topics: CPU", c.name, manyTopics), format: "%.1f ms", ours: many[c.name],
			reference: "beside none", theirs: none[c.name], target: target{atMost: 1.5},
		})
	}
	return rows, nil
}

// measureChanges returns the milliseconds of each change, in a new cluster with the given number of topics.
func (r *runner) measureChanges(ctx context.Context, topics int) (map[string]samples, error) {
	s, err := r.start(ctx, r.options(3))
	if err != nil {
		return nil, err
	}
	defer s.stop()
	costs := map[string]samples{}
	return costs, s.admin(func(admin *kadm.Client) error {
		err := errors.Join(s.createTopics(ctx, admin, topics), s.cluster.CreateTopicOn(ctx, "changing", 1, s.cluster.Nodes()...), s.awaitIdle(ctx))
		if err != nil {
			return err
		}
		defer r.profile(ctx, s, fmt.Sprint("changes beside ", topics))()
		for round := range r.rounds {
			for _, c := range changes {
				cpu, err := s.cpuOf(func() (err error) {
					for n := 0; n < changesPerTurn && err == nil; n++ {
						err = c.make(ctx, admin, round*changesPerTurn+n)
					}
					return errors.Join(err, s.awaitIdle(ctx)) // followers finish later
				})
				if err != nil {
					return fmt.Errorf("%s beside %d topics: %w", c.name, topics, err)
				}
				costs[c.name] = append(costs[c.name], 1000*cpu.Seconds()/changesPerTurn)
				fmt.Fprintf(r.log, "%s beside %d topics: %v\n", c.name, topics, cpu/changesPerTurn)
			}
		}
		return nil
	})
}

// createTopics creates idle topics with one partition, three replicas and a setting each.
func (s *server) createTopics(ctx context.Context, admin *kadm.Client, count int) error {
	const perRequest = 100
	settings := map[string]*string{"retention.ms": new("-1")}
	maps.Copy(settings, s.settings)
	for from := 0; from < count; from += perRequest {
		var names []string
		for n := from; n < min(count, from+perRequest); n++ {
			names = append(names, fmt.Sprint("idle.", n))
		}
		created, err := admin.CreateTopics(ctx, 1, 3, settings, names...)
		if err = errors.Join(err, created.Error()); err != nil {
			return err
		}
	}
	return nil
}

// recordCost compares the CPU time of a record in a large topic and in a small one.
func recordCost(ctx context.Context, r *runner) ([]row, error) {
	few, err := r.measureRecords(ctx, usualPartitions)
	if err != nil {
		return nil, err
	}
	many, err := r.measureRecords(ctx, manyPartitions)
	if err != nil {
		return nil, err
	}
	return []row{{
		name: fmt.Sprintf("three nodes, 200 records/s on %d partitions: CPU per record", manyPartitions), format: "%.2f ms", ours: many,
		reference: fmt.Sprint("on ", usualPartitions), theirs: few, target: target{atMost: 1.5},
	}}, nil
}

// measureRecords returns the milliseconds of a record, in a new cluster.
func (r *runner) measureRecords(ctx context.Context, partitions int) (costs samples, err error) {
	s, err := r.start(ctx, r.options(3))
	if err != nil {
		return nil, err
	}
	defer s.stop()
	t, err := s.newTopic(ctx, partitions)
	if err == nil && r.settings != nil {
		err = t.writeToEach(ctx)
	}
	if err = errors.Join(err, s.awaitIdle(ctx)); err != nil {
		return nil, err
	}
	a, err := t.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer a.close()
	for range r.rounds {
		saveProfile := r.profile(ctx, s, fmt.Sprint("records on ", partitions))
		o, err := a.paced(ctx, 200, 1000)
		saveProfile()
		if err != nil {
			return nil, err
		}
		costs = append(costs, 1000*o.cpu.Seconds()/float64(o.Records))
		fmt.Fprintf(r.log, "a record on %d partitions: %.2f ms of CPU, p99 latency %.1f ms\n", partitions, costs[len(costs)-1], o.p99())
	}
	return costs, nil
}
