package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

func newBroker() *cobra.Command {
	conn := &connection{}
	cmd := cli.Parent(&cobra.Command{Use: "broker", Short: "List brokers, change their settings, and unregister those that are permanently gone"},
		newBrokerList(conn), newBrokerConfig(conn), newBrokerUnregister(conn))
	conn.register(cmd)
	return cmd
}

// brokerRow is a broker as `broker list` shows it.
type brokerRow struct {
	ID       int32  `json:"id"`
	Address  string `json:"address"`
	Rack     string `json:"rack"`
	Fenced   bool   `json:"fenced"`
	Replicas int    `json:"replicas"`
	Leads    int    `json:"leads"`
}

func newBrokerList(conn *connection) *cobra.Command {
	var out output
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List all registered brokers, including those that are down",
		Args:  cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return conn.withClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				list, err := brokers(ctx, client)
				if err != nil {
					return explain(err, "")
				}
				var rows [][]any
				for _, b := range list {
					state := "up"
					if b.Fenced {
						state = "fenced"
					}
					rows = append(rows, []any{b.ID, b.Address, b.Rack, state, b.Replicas, b.Leads})
				}
				return out.print(cmd.OutOrStdout(), list, []string{"id", "address", "rack", "state", "replicas", "leads"}, rows)
			})
		},
	}
	out.register(cmd)
	return cmd
}

// brokers lists the brokers and counts their partitions.
func brokers(ctx context.Context, client *kgo.Client) ([]brokerRow, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	topics, err := kadm.NewClient(client).ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, err
	}
	replicas, leads := map[int32]int{}, map[int32]int{}
	topics.EachPartition(func(p kadm.PartitionDetail) {
		leads[p.Leader]++
		for _, id := range p.Replicas {
			replicas[id]++
		}
	})
	list := []brokerRow{}
	for _, b := range resp.Brokers {
		row := brokerRow{ID: b.NodeID, Address: fmt.Sprintf("%s:%d", b.Host, b.Port), Fenced: b.IsFenced, Replicas: replicas[b.NodeID], Leads: leads[b.NodeID]}
		if b.Rack != nil {
			row.Rack = *b.Rack
		}
		list = append(list, row)
	}
	return list, nil
}

func newBrokerUnregister(conn *connection) *cobra.Command {
	return &cobra.Command{
		Use:   "unregister BROKER",
		Short: "Unregister a broker that is permanently gone and has no replicas",
		Long: `Unregister a broker that is permanently gone and has no replicas. Its replica of the
metadata log is removed separately: see quorate consensus remove.`,
		Example: `  quorate broker unregister 1`,
		Args:    cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return cli.Usagef("%q is not a broker id", args[0])
			}
			return conn.withClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				req := kmsg.NewPtrUnregisterBrokerRequest()
				req.BrokerID = int32(id)
				resp, err := req.RequestWith(ctx, client)
				if err != nil {
					return explain(err, "")
				}
				if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
					message := ""
					if resp.ErrorMessage != nil {
						message = *resp.ErrorMessage
					}
					return fmt.Errorf("unregister broker %d: %w", id, explain(err, message))
				}
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "unregistered broker %d\n", id)
				return err
			})
		},
	}
}
