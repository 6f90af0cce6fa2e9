package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/benchload"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/test/seaweed"
)

// withStore turns a measurement into a part that runs SeaweedFS. The clusters of its runner have that store.
func withStore(measure func(context.Context, *runner, objectstore.Store) ([]row, error)) func(context.Context, *runner) ([]row, error) {
	return func(ctx context.Context, r *runner) (_ []row, err error) {
		program, err := seaweed.Find(".")
		if err != nil {
			fmt.Fprintln(r.log, "skipped:", err)
			return nil, nil // the other parts do not need it
		}
		dir, err := os.MkdirTemp(r.scratch, "")
		if err != nil {
			return nil, err
		}
		service, err := seaweed.New(program, dir)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, service.Close(), os.RemoveAll(dir)) }()
		ctx, cancel := context.WithTimeout(ctx, 5*patience)
		defer cancel()
		cfg, own := service.Tiering("bench"), *r
		store, err := node.OpenStore(cfg)
		if err = errors.Join(err, service.Start(ctx)); err != nil {
			return nil, err
		}
		own.env = []string{
			"QUORATE_TIERING__URL=" + cfg.URL, "QUORATE_TIERING__ENDPOINT=" + cfg.Endpoint,
			"QUORATE_TIERING__REGION=" + cfg.Region, "QUORATE_TIERING__CREDENTIALS_FILE=" + cfg.CredentialsFile,
		}
		own.settings = map[string]*string{"remote.storage.enable": new("true")}
		return measure(ctx, &own, store)
	}
}

// startTiered starts a cluster whose segments are small enough to be uploaded during a turn.
func (r *runner) startTiered(ctx context.Context, nodes, segmentBytes int, more map[string]any) (*server, error) {
	opts := r.options(nodes)
	maps.Copy(opts.Kafka, map[string]any{"log.segment.bytes": segmentBytes, "log.local.retention.bytes": segmentBytes, "log.retention.check.interval.ms": 1000})
	maps.Copy(opts.Kafka, more)
	return r.start(ctx, opts)
}

// uploadPromptly lets fill finish without waiting for a full segment.
var uploadPromptly = map[string]any{"remote.log.upload.interval.ms": 3000}

// fill produces records, and waits until all are uploaded.
func (t topic) fill(ctx context.Context, records int) error {
	client, err := t.newProducer()
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err := benchload.Flood(ctx, client, func(n int) bool { return n < records }); err != nil {
		return err
	}
	err = lab.Await(ctx, "the upload of "+t.name, func(ctx context.Context) (bool, string) {
		d, err := adminclient.DescribeTopic(ctx, client, t.name)
		if err != nil || d.Tiers == nil {
			return false, fmt.Sprint(err)
		}
		done := 0
		for _, p := range d.Tiers.Partitions {
			if p.LagBytes == 0 && p.LocalStart > 0 {
				done++
			}
		}
		return done == t.partitions, fmt.Sprintf("%+v", d.Tiers)
	})
	return errors.Join(err, t.awaitIdle(ctx))
}

// tieredWrites compares a steady load on a tiered topic and on an ordinary one that deletes as many segments.
func tieredWrites(ctx context.Context, r *runner, _ objectstore.Store) (rows []row, err error) {
	const segmentBytes = 2 << 20
	s, err := r.startTiered(ctx, 3, segmentBytes, nil)
	if err != nil {
		return nil, err
	}
	defer s.stop()
	ordinary := *s
	ordinary.settings = map[string]*string{"retention.bytes": new(fmt.Sprint(segmentBytes))}
	load, outcomes := atRate(5000, 3, target{atMost: 1.2}), map[*server][]outcome{}
	var topics []topic
	for _, s := range []*server{s, &ordinary} {
		t, err := s.newTopic(ctx, load.partitions)
		if err != nil {
			return nil, err
		}
		topics = append(topics, t)
	}
	err = inTurns(ctx, r.rounds+1, topics, func(t topic) error {
		o, err := load.run(ctx, t)
		outcomes[t.server] = append(outcomes[t.server], o)
		return errors.Join(err, t.awaitIdle(ctx))
	})
	if err != nil {
		return nil, err
	}
	for _, f := range load.figures { // the first turn warms up
		rows = append(rows, row{
			name: "three nodes, tiered, " + load.name + ": " + f.name, format: f.format, ours: f.values(outcomes[s][1:]),
			reference: "not tiered", theirs: f.values(outcomes[&ordinary][1:]), target: f.target,
		})
	}
	return rows, nil
}

// tieredMoves compares the time to move a replica with a short history and with a long one.
func tieredMoves(ctx context.Context, r *runner, _ objectstore.Store) ([]row, error) {
	const short, long = 30, 300 // MB
	s, err := r.startTiered(ctx, 3, 8<<20, uploadPromptly)
	if err != nil {
		return nil, err
	}
	defer s.stop()
	millis := map[int]samples{}
	err = s.admin(func(admin *kadm.Client) error {
		for _, size := range []int{short, long} {
			t := topic{s, fmt.Sprint("history-", size), 1}
			_, err := admin.CreateTopic(ctx, 1, 2, s.settings, t.name)
			if err != nil {
				return err
			}
			if err := errors.Join(t.await(ctx), t.moveTo(ctx, admin, 1, 2), t.fill(ctx, size*1e6/recordBytes)); err != nil {
				return err
			}
		}
		return inTurns(ctx, 2*r.rounds, []int{short, long}, func(size int) error {
			began := time.Now()
			err := topic{s, fmt.Sprint("history-", size), 1}.moveTo(ctx, admin, 1, int32(3-len(millis[size])%2))
			millis[size] = append(millis[size], 1000*time.Since(began).Seconds())
			return errors.Join(err, s.awaitIdle(ctx))
		})
	})
	return []row{{
		name: fmt.Sprintf("moving a replica with %d MB of history: time", long), format: "%.0f ms", ours: millis[long],
		reference: fmt.Sprintf("with %d MB", short), theirs: millis[short], target: target{atMost: 1.5},
	}}, err
}

// moveTo reassigns the first partition, and waits until that is done.
func (t topic) moveTo(ctx context.Context, admin *kadm.Client, replicas ...int32) error {
	assigned, err := admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{t.name: {0: replicas}})
	if err = errors.Join(err, assigned.Error()); err != nil {
		return err
	}
	return lab.Await(ctx, "the move of "+t.name, func(ctx context.Context) (bool, string) {
		moves, err := admin.ListPartitionReassignments(ctx, kadm.TopicsSet{t.name: {0: {}}})
		return err == nil && len(moves[t.name]) == 0, fmt.Sprint(moves, err)
	})
}

// allTiered repeats a part with every topic tiered.
func allTiered(run func(context.Context, *runner) ([]row, error)) func(context.Context, *runner) ([]row, error) {
	return withStore(func(ctx context.Context, r *runner, _ objectstore.Store) ([]row, error) {
		rows, err := run(ctx, r)
		for i := range rows {
			rows[i].name = "tiered, " + rows[i].name
		}
		return rows, err
	})
}
