package broker

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
)

func newList(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List all registered brokers, including those that are down",
		Args:  cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				list, err := adminclient.Brokers(ctx, client)
				if err != nil {
					return err
				}
				var rows [][]any
				for _, b := range list {
					rows = append(rows, []any{b.ID, b.Address, b.Rack, state(b), b.Replicas, b.Leads})
				}
				return out.Print(cmd.OutOrStdout(), list, []string{"id", "address", "rack", "state", "replicas", "leads"}, rows)
			})
		},
	}
	out.Register(cmd)
	return cmd
}

func state(b adminclient.Broker) string {
	state := "up"
	if b.Fenced {
		state = "fenced"
	}
	switch {
	case !b.Cordoned:
		return state
	case b.Replicas > 0:
		return state + ",draining"
	}
	return state + ",drained"
}
