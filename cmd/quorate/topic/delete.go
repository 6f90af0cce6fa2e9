package topic

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/controller"
)

// deletionTimeout is how long the broker waits for the controller.
const deletionTimeout = 15 * time.Second

func newDelete(conn *kafka.Connection) *cobra.Command {
	var acceptLoss bool
	cmd := &cobra.Command{
		Use:   "delete NAME...",
		Short: "Delete topics and their records",
		Args:  cli.Arguments(1, -1),
		RunE: func(cmd *cobra.Command, names []string) error {
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				resp, err := deletionOf(cli.Unique(names), acceptLoss).RequestWith(ctx, client)
				if err != nil {
					return clienterror.Explain(err, "")
				}
				done, failed := topicIDs{}, map[string]error{}
				for _, t := range resp.Topics {
					switch {
					case t.Topic == nil:
					case t.ErrorCode == 0:
						done[*t.Topic] = t.TopicID
					default:
						failed[*t.Topic] = clienterror.ExplainCode(t.ErrorCode, t.ErrorMessage)
					}
				}
				if err := shownEverywhere(ctx, client, cmd.ErrOrStderr(), done, false); err != nil {
					return err
				}
				return cli.EachName(names, func(name string) error {
					if err := failed[name]; err != nil {
						return clienterror.Of("delete topic "+name, err)
					}
					_, err := fmt.Fprintf(cmd.OutOrStdout(), "deleted %s\n", name)
					return err
				})
			})
		},
	}
	cmd.Flags().BoolVar(&acceptLoss, "accept-loss", false, "delete even an internal topic, with the offsets of all groups or the state of all transactions")
	return cmd
}

func deletionOf(names []string, acceptLoss bool) *kmsg.DeleteTopicsRequest {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis, req.TopicNames = int32(deletionTimeout.Milliseconds()), names
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
	}
	if acceptLoss {
		controller.AcceptLoss(req)
	}
	return req
}
