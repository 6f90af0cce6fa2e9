package quota

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/quota"
)

// quotaRow is one quota as `quota list` shows it.
type quotaRow struct {
	User     string  `json:"user,omitempty"`
	ClientID string  `json:"client_id,omitempty"`
	Quota    string  `json:"quota"`
	Rate     float64 `json:"rate"`
}

func newList(conn *kafka.Connection) *cobra.Command {
	f, out := &entityFlags{}, &output.Flag{}
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List quotas",
		Example: `  quorate quota list
  quorate quota list --user alice -o json`,
		Args: cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			entity, err := f.entity(cmd)
			if err != nil {
				return err
			}
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				list, err := readQuotas(ctx, client, entity)
				if err != nil {
					return fmt.Errorf("list quotas: %w", err)
				}
				var rows [][]any
				for _, q := range list {
					rows = append(rows, []any{cmp.Or(q.User, "-"), cmp.Or(q.ClientID, "-"), q.Quota, strconv.FormatFloat(q.Rate, 'f', -1, 64)})
				}
				return out.Print(cmd.OutOrStdout(), list, []string{"user", "client-id", "quota", "rate"}, rows)
			})
		},
	}
	f.register(cmd)
	out.Register(cmd)
	return cmd
}

// readQuotas returns the quotas of the entities that match every part of filter.
func readQuotas(ctx context.Context, client *kgo.Client, filter quota.Entity) ([]quotaRow, error) {
	req := kmsg.NewPtrDescribeClientQuotasRequest()
	for entityType, name := range filter.Parts {
		c := kmsg.DescribeClientQuotasRequestComponent{EntityType: entityType, Match: name}
		if name == nil {
			c.MatchType = kmsg.QuotasMatchTypeDefault
		}
		req.Components = append(req.Components, c)
	}
	resp, err := req.RequestWith(ctx, kafka.FreshestBroker(ctx, client))
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	list := []quotaRow{}
	for _, e := range resp.Entries {
		names := map[string]string{}
		for _, part := range e.Entity {
			names[part.Type] = *cmp.Or(part.Name, new("<default>"))
		}
		for _, v := range e.Values {
			list = append(list, quotaRow{names[quota.UserType], names[quota.ClientIDType], v.Key, v.Value})
		}
	}
	return list, clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
}
