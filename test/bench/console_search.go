package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/cmd/lab/benchload"
)

const (
	searchedRecords = 300_000
	searchedRate    = 1000 // records a second that a producer writes meanwhile
)

// consoleSearch measures a steady producer while a console searches another topic, and while it does not.
func consoleSearch(ctx context.Context, r *runner) ([]row, error) {
	s, err := r.start(ctx, r.options(3))
	if err != nil {
		return nil, err
	}
	defer s.stop()
	searched, err := s.filledTopic(ctx)
	if err != nil {
		return nil, err
	}
	written, err := s.newTopic(ctx, 6)
	if err != nil {
		return nil, err
	}
	stream, err := benchload.OpenStream(ctx, s.client, written.name, recordBytes)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	if err := s.awaitIdle(ctx); err != nil {
		return nil, err
	}
	p50, p99 := map[bool]samples{}, map[bool]samples{}
	err = inTurns(ctx, r.rounds, []bool{false, true}, func(searching bool) error {
		stop := func() error { return nil }
		if searching {
			stop = searched.keepSearching(ctx)
		}
		o, err := stream.Paced(ctx, searchedRate, searchedRate*int(turnTime.Seconds()))
		acks := samples(o.Acks)
		p50[searching], p99[searching] = append(p50[searching], acks.median()), append(p99[searching], acks.p99())
		fmt.Fprintf(r.log, "searching %v: p50 %.2f ms, p99 %.2f ms\n", searching, acks.median(), acks.p99())
		return errors.Join(err, stop())
	})
	return []row{
		{name: "a producer during a search: p50", format: "%.2f ms", ours: p50[true], reference: "no search", theirs: p50[false], target: target{atMost: 1.2}},
		{name: "a producer during a search: p99", format: "%.2f ms", ours: p99[true], reference: "no search", theirs: p99[false], target: target{atMost: 1.5}},
	}, err
}

func (s *server) filledTopic(ctx context.Context) (topic, error) {
	t, err := s.newTopic(ctx, 12)
	if err != nil {
		return t, err
	}
	producer, err := t.newProducer()
	if err != nil {
		return t, err
	}
	defer producer.Close()
	_, err = benchload.Flood(ctx, producer, func(n int) bool { return n < searchedRecords })
	return t, err
}

// keepSearching searches the topic for a text that it lacks, again and again, until stop is called.
func (t topic) keepSearching(ctx context.Context) (stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() {
		for {
			events, err := getPage(ctx, t.cluster.Node(1), "/topics/"+t.name+"/search/events?q=needle")
			if ctx.Err() != nil {
				err = nil
			}
			if err == nil && bytes.Contains(events, []byte("event: failure")) {
				err = fmt.Errorf("the search failed: %s", events[max(0, len(events)-300):])
			}
			if err != nil || ctx.Err() != nil {
				done <- err
				return
			}
		}
	}()
	return func() error {
		cancel()
		return <-done
	}
}
