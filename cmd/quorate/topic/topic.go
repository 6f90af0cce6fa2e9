// Package topic implements `quorate topic`.
package topic

import (
	"context"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
)

// NewCommand returns `quorate topic`.
func NewCommand() *cobra.Command {
	conn := &kafka.Connection{}
	cmd := cli.Parent(&cobra.Command{Use: "topic", Short: "Create, list, describe, alter, trim, move and delete topics, and elect their leaders"},
		newCreate(conn), newList(conn), newDescribe(conn), newAlter(conn), newDelete(conn),
		newTrim(conn), newElect(conn), newReassign(conn))
	conn.Register(cmd)
	return cmd
}

// topicIDs maps topic names to the ids that the controller returned.
type topicIDs map[string]kadm.TopicID

// shownEverywhere waits until every live broker lists the topics or, if exists is false, until none does.
func shownEverywhere(ctx context.Context, client *kgo.Client, w io.Writer, topics topicIDs, exists bool) error {
	if len(topics) == 0 {
		return nil
	}
	return kafka.SeenEverywhere(ctx, client, w, func(ctx context.Context, broker int32) bool {
		resp, err := metadataOf(topics).RequestWith(ctx, client.Broker(int(broker)))
		return err == nil && shown(resp, topics, exists)
	})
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
