// Package quota implements `quorate quota`.
package quota

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/login"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/quota"
)

// NewCommand returns `quorate quota`.
func NewCommand() *cobra.Command {
	conn := &kafka.Connection{}
	cmd := &cobra.Command{
		Use:   "quota",
		Short: "Limit the rates of users and client ids",
		Long: `Manage client quotas. Each applies on every broker separately:

  producer_byte_rate         bytes produced per second
  consumer_byte_rate         bytes fetched per second
  request_percentage         request handling time, in percent of one core
  controller_mutation_rate   partitions created or deleted per second`,
	}
	conn.Register(cmd)
	return cli.Parent(cmd, newSet(conn), newList(conn), newRemove(conn))
}

type quotaOp = kmsg.AlterClientQuotasRequestEntryOp

// changeCommand completes a command that changes the quotas of one entity.
func changeCommand(conn *kafka.Connection, done string, parse func([]string) ([]quotaOp, error), cmd *cobra.Command) *cobra.Command {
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
		return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
			if err := alterQuotas(ctx, client, entity, ops); err != nil {
				return fmt.Errorf("change the quotas of %s: %w", entity, err)
			}
			if !ops[0].Remove {
				login.WarnOfUser(cmd, login.UserName(f.user))
				cli.WarnOfName(cmd, "client id", f.clientID)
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
		return clienterror.Explain(err, "")
	}
	for _, e := range resp.Entries {
		err = cmp.Or(err, clienterror.ExplainCode(e.ErrorCode, e.ErrorMessage))
	}
	return err
}

// entityFlags name the subject of a quota.
type entityFlags struct {
	user, clientID               string
	defaultUser, defaultClientID bool
}

func (f *entityFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.user, "user", "", "`name` of the user this command applies to; log in with --login")
	cmd.Flags().StringVar(&f.clientID, "client-id", "", "a client `id`")
	cmd.Flags().BoolVar(&f.defaultUser, "default-user", false, "each user without a quota of its own")
	cmd.Flags().BoolVar(&f.defaultClientID, "default-client-id", false, "each client id without a quota of its own")
}

func (f *entityFlags) entity(cmd *cobra.Command) (quota.Entity, error) {
	part := func(name string, isDefault bool) quota.Name {
		switch {
		case isDefault:
			return quota.Default
		case name != "":
			return quota.Named(name)
		}
		return quota.Name{}
	}
	if f.user == acl.UserPrefix { // an unset shell variable must not widen the command to all users
		return quota.Entity{}, cli.Usagef("--user %s has no name", f.user)
	}
	e := quota.Entity{User: part(login.UserName(f.user), f.defaultUser), ClientID: part(f.clientID, f.defaultClientID)}
	return e, cmp.Or(cli.RefuseEmptyFlags(cmd), cli.MutuallyExclusive(cmd, "user", "default-user"), cli.MutuallyExclusive(cmd, "client-id", "default-client-id"))
}

func quotaKind(name string) (quota.Kind, error) {
	return quota.ParseKind(strings.NewReplacer("-", "_", ".", "_", " ", "").Replace(strings.ToLower(name)))
}
