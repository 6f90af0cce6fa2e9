package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

func newGroup() *cobra.Command {
	conn := &connection{}
	cmd := cli.Parent(&cobra.Command{Use: "group", Short: "List, describe, reset and delete consumer groups"},
		newGroupList(conn), newGroupDescribe(conn), newGroupReset(conn), newGroupDelete(conn))
	conn.register(cmd)
	return cmd
}

type groupRow struct {
	Group       string `json:"group"`
	State       string `json:"state"`
	Protocol    string `json:"protocol"`
	Coordinator int32  `json:"coordinator"`
	Lag         *int64 `json:"lag"` // nil if it is unknown
}

func newGroupList(conn *connection) *cobra.Command {
	var out output
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List consumer groups and their lag",
		Long: `List consumer groups and their lag: the number of offsets that a group has yet to commit, in
all partitions of its topics. The lag is - if a partition has no leader, if the group has no
topics, or if you may not describe the group.`,
		Args: cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return conn.admin(cmd, func(ctx context.Context, adm *kadm.Client) error {
				var groups kadm.ListedGroups
				if err := untilAvailable(ctx, func() (err error) {
					groups, err = adm.ListGroups(ctx)
					return err
				}); err != nil {
					return explain(err, "")
				}
				lags, err := groupLags(ctx, adm, groups)
				if err != nil {
					cli.Warnf(cmd, "the lag is unknown: %v", explain(err, ""))
				}
				list, rows := []groupRow{}, [][]any{}
				for _, g := range groups.Sorted() {
					row := groupRow{g.Group, g.State, g.ProtocolType, g.Coordinator, nil}
					var shown any = "-"
					if lag, ok := lags[g.Group]; ok {
						row.Lag, shown = &lag, lag
					}
					list = append(list, row)
					rows = append(rows, []any{row.Group, row.State, row.Protocol, row.Coordinator, shown})
				}
				return out.print(cmd.OutOrStdout(), list, []string{"group", "state", "protocol", "coordinator", "lag"}, rows)
			})
		},
	}
	out.register(cmd)
	return cmd
}

type groupOffsetRow struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"`
	End       int64  `json:"end"`
	Lag       int64  `json:"lag"`
	Member    string `json:"member,omitempty"`
	Host      string `json:"host,omitempty"`
}

type groupDescription struct {
	Group       string           `json:"group"`
	State       string           `json:"state"`
	Protocol    string           `json:"protocol"`
	Coordinator int32            `json:"coordinator"`
	Members     int              `json:"members"`
	Offsets     []groupOffsetRow `json:"offsets"`
}

func newGroupDescribe(conn *connection) *cobra.Command {
	var out output
	cmd := &cobra.Command{
		Use:   "describe NAME",
		Short: "Show a group's members, offsets and lag",
		Args:  cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return conn.admin(cmd, func(ctx context.Context, adm *kadm.Client) error {
				var d groupDescription
				if err := untilAvailable(ctx, func() (err error) {
					d, err = describeGroup(ctx, adm, args[0])
					return err
				}); err != nil {
					return err
				}
				if out.format == "table" {
					fmt.Fprintf(cmd.OutOrStdout(), "group %s: %s, %s, coordinator %d\n", cli.Printable(d.Group), d.State, plural(d.Members, "member"), d.Coordinator)
				}
				var rows [][]any
				for _, o := range d.Offsets {
					rows = append(rows, []any{o.Topic, o.Partition, o.Committed, o.End, o.Lag, o.Member, o.Host})
				}
				return out.print(cmd.OutOrStdout(), d, []string{"topic", "partition", "committed", "end", "lag", "member", "host"}, rows)
			})
		},
	}
	out.register(cmd)
	return cmd
}

func describeGroup(ctx context.Context, adm *kadm.Client, name string) (groupDescription, error) {
	lags, err := adm.Lag(ctx, name)
	if err != nil {
		return groupDescription{}, explain(err, "")
	}
	l, ok := lags[name]
	if ok && l.State == "Dead" { // DescribeGroups also reports broker-assigned groups as dead
		if d, err := describeConsumers(ctx, adm, name, l.Lag); err == nil {
			return d, nil
		} else if !errors.Is(err, kerr.GroupIDNotFound) && !errors.Is(err, kerr.UnsupportedVersion) {
			return groupDescription{}, failure("group "+name, err)
		}
	}
	if err := l.Error(); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return groupDescription{}, failure("group "+name, err)
	} else if err != nil || !ok || l.State == "Dead" { // Kafka's state for a group that does not exist
		return groupDescription{}, fmt.Errorf("there is no group %q", name)
	}
	d := groupDescription{
		Group: name, State: l.State, Protocol: l.Protocol, Coordinator: l.Coordinator.NodeID,
		Members: len(l.Members), Offsets: []groupOffsetRow{},
	}
	for _, m := range l.Lag.Sorted() {
		row := groupOffsetRow{Topic: m.Topic, Partition: m.Partition, Committed: m.Commit.At, End: m.End.Offset, Lag: m.Lag}
		if m.Member != nil {
			row.Member, row.Host = m.Member.MemberID, m.Member.ClientHost
		}
		d.Offsets = append(d.Offsets, row)
	}
	return d, nil
}

func newGroupDelete(conn *connection) *cobra.Command {
	return &cobra.Command{
		Use:   "delete NAME...",
		Short: "Delete consumer groups without members, and their offsets",
		Args:  cli.Arguments(1, -1),
		RunE: func(cmd *cobra.Command, names []string) error {
			return conn.admin(cmd, func(ctx context.Context, adm *kadm.Client) error {
				deleted, err := adm.DeleteGroups(ctx, unique(names)...)
				if err != nil {
					return explain(err, "")
				}
				return eachName(names, func(name string) error {
					if g := deleted[name]; g.Err != nil {
						return failure("delete group "+name, g.Err)
					}
					return printLine(cmd.OutOrStdout(), "deleted %s", name)
				})
			})
		},
	}
}
