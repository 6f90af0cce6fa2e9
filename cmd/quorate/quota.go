package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/core/quota"
)

func newQuota() *cobra.Command {
	conn := &connection{}
	cmd := &cobra.Command{
		Use:   "quota",
		Short: "Limit the rates of users and client ids",
		Long: `Manage client quotas. Each applies on every broker separately:

  producer_byte_rate         bytes produced per second
  consumer_byte_rate         bytes fetched per second
  request_percentage         request handling time, in percent of one core
  controller_mutation_rate   partitions created or deleted per second`,
	}
	conn.register(cmd)
	return cli.Parent(cmd, newQuotaSet(conn), newQuotaList(conn), newQuotaRemove(conn))
}

type quotaOp = kmsg.AlterClientQuotasRequestEntryOp

func newQuotaSet(conn *connection) *cobra.Command {
	return quotaCommand(conn, "set the quotas of %s\n", quotaSettings, &cobra.Command{
		Use:   "set QUOTA=RATE...",
		Short: "Set quotas of a user, a client id or both",
		Long: `Set producer_byte_rate, consumer_byte_rate, request_percentage or controller_mutation_rate.
Byte rates may have a unit, such as 500KB or 10MiB. Other quotas of the entity are kept.`,
		Example: `  quorate quota set --user alice producer_byte_rate=1MB consumer_byte_rate=2MB
  quorate quota set --default-client-id request_percentage=50`,
		Args: cli.Arguments(1, -1),
	})
}

func newQuotaRemove(conn *connection) *cobra.Command {
	return quotaCommand(conn, "removed the quotas of %s\n", quotaRemovals, &cobra.Command{
		Use:   "remove [QUOTA...]",
		Short: "Remove the named quotas of a user or client id, or all of them",
		Example: `  quorate quota remove --user alice producer_byte_rate
  quorate quota remove --default-client-id`,
		Args: cli.Arguments(0, -1),
	})
}

// quotaCommand completes a command that changes the quotas of one entity.
func quotaCommand(conn *connection, done string, parse func([]string) ([]quotaOp, error), cmd *cobra.Command) *cobra.Command {
	f := &entityFlags{}
	f.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		entity, err := f.entity(cmd)
		if err != nil {
			return err
		}
		if entity == (quota.Entity{}) {
			return cli.Usagef("quota %s needs --user, --default-user, --client-id or --default-client-id", cmd.Name())
		}
		ops, err := parse(args)
		if err != nil {
			return cli.Usagef("%w", err)
		}
		return conn.withClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
			if err := alterQuotas(ctx, client, entity, ops); err != nil {
				return fmt.Errorf("change the quotas of %s: %w", entity, err)
			}
			if !ops[0].Remove {
				warnOfUser(cmd, userName(f.user))
				warnOfName(cmd, "client id", f.clientID)
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), done, entity)
			return err
		})
	}
	return cmd
}

func alterQuotas(ctx context.Context, client *kgo.Client, entity quota.Entity, ops []quotaOp) error {
	entry := kmsg.AlterClientQuotasRequestEntry{Ops: ops}
	for entityType, name := range entity.Parts {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: entityType, Name: name})
	}
	resp, err := (&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{entry}}).RequestWith(ctx, client)
	if err != nil {
		return explain(err, "")
	}
	for _, e := range resp.Entries {
		err = cmp.Or(err, explainCode(e.ErrorCode, e.ErrorMessage))
	}
	return err
}

// quotaRow is one quota as `quota list` shows it.
type quotaRow struct {
	User     string  `json:"user,omitempty"`
	ClientID string  `json:"client_id,omitempty"`
	Quota    string  `json:"quota"`
	Rate     float64 `json:"rate"`
}

func newQuotaList(conn *connection) *cobra.Command {
	f, out := &entityFlags{}, &output{}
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
			return conn.withClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				list, err := readQuotas(ctx, client, entity)
				if err != nil {
					return fmt.Errorf("list quotas: %w", err)
				}
				var rows [][]any
				for _, q := range list {
					rows = append(rows, []any{cmp.Or(q.User, "-"), cmp.Or(q.ClientID, "-"), q.Quota, strconv.FormatFloat(q.Rate, 'f', -1, 64)})
				}
				return out.print(cmd.OutOrStdout(), list, []string{"user", "client-id", "quota", "rate"}, rows)
			})
		},
	}
	f.register(cmd)
	out.register(cmd)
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
	resp, err := req.RequestWith(ctx, freshestBroker(ctx, client))
	if err != nil {
		return nil, explain(err, "")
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
	return list, explainCode(resp.ErrorCode, resp.ErrorMessage)
}
