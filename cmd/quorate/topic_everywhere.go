package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// everywhereLimit bounds how long a command waits for brokers to see its change.
	everywhereLimit = 5 * time.Second
	everywherePoll  = 10 * time.Millisecond
)

// topicIDs maps topic names to the ids that the controller returned.
type topicIDs map[string]kadm.TopicID

// shownEverywhere waits until every live broker lists the topics or, if exists is false, until none does.
func shownEverywhere(ctx context.Context, client *kgo.Client, w io.Writer, topics topicIDs, exists bool) error {
	if len(topics) == 0 {
		return nil
	}
	return seenEverywhere(ctx, client, w, func(ctx context.Context, broker int32) bool {
		resp, err := metadataOf(topics).RequestWith(ctx, client.Broker(int(broker)))
		return err == nil && shown(resp, topics, exists)
	})
}

// seenEverywhere waits until every live broker has seen a change. The other brokers learn of a change slightly after
// the controller, and the next command may ask any of them. Slow brokers are reported to w; that is not an error,
// because the change is committed.
func seenEverywhere(ctx context.Context, client *kgo.Client, w io.Writer, seen func(ctx context.Context, broker int32) bool) error {
	brokers, err := kadm.NewClient(client).ListBrokers(ctx)
	if err != nil {
		return explain(err, "")
	}
	ctx, cancel := context.WithTimeout(ctx, everywhereLimit)
	defer cancel()
	late := make([]bool, len(brokers))
	var asked sync.WaitGroup
	for i, b := range brokers {
		asked.Go(func() { late[i] = !pollUntil(ctx, func() bool { return seen(ctx, b.NodeID) }) })
	}
	asked.Wait()
	for i, b := range brokers {
		if !late[i] {
			continue
		}
		if _, err := fmt.Fprintf(w, "broker %d has not seen the change yet\n", b.NodeID); err != nil {
			return err
		}
	}
	return nil
}

// pollUntil reports whether done returned true before ctx ended.
func pollUntil(ctx context.Context, done func() bool) bool {
	tick := time.NewTicker(everywherePoll)
	defer tick.Stop()
	for !done() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// metadataOf requests topics without creating them.
func metadataOf(topics topicIDs) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	for name := range topics {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = &name
		req.Topics = append(req.Topics, t)
	}
	return req
}

// shown reports whether a broker's answer has all of the topics, or, if exists is
// false, none. A different topic with the same name does not count.
func shown(resp *kmsg.MetadataResponse, topics topicIDs, exists bool) bool {
	return !slices.ContainsFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
		has := t.Topic != nil && t.ErrorCode == 0 && topics[*t.Topic] == kadm.TopicID(t.TopicID)
		return has != exists
	})
}
