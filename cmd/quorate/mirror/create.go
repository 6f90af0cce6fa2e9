package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

func newCreate(conn *kafka.Connection) *cobra.Command {
	var (
		out            output.Flag
		order          mirrors.Order
		acls, noGroups bool
		throttle       cli.Rate
		replicas       int16
	)
	cmd := &cobra.Command{
		Use:   "create SOURCE",
		Short: "Start copying topics from a source, or change what a mirror copies",
		Long: `Create read-only topics that follow those of a source, with the same offsets, timestamps, keys,
values and headers. Later topics and partitions follow too, as do their settings, and groups
with their offsets and settings.

A pattern is a name, a wildcard such as 'orders-*', or a regular expression. It must match the
whole name. Separate patterns with commas, or repeat the flag.

If the mirror exists, --topics adds to its patterns, and each other flag replaces its value.

Exit codes: 0 done; 1 failed, the source's login lacks permissions, or --topics was given and a
matching topic cannot be copied; 2 wrong usage.`,
		Example: `  quorate mirror create old --topics '*' --acls --dry-run
  quorate mirror create old --topics '*' --acls --throttle 50MB
  quorate mirror create old --throttle 0`,
		Args: cli.Arguments(1, 1),
	}
	out.Register(cmd)
	flags := cmd.Flags()
	flags.StringArrayVar(&order.Topics, "topics", nil, "`pattern` of the topics to copy")
	flags.StringArrayVar(&order.Exclude, "exclude", nil, "`pattern` of topics to leave out")
	flags.StringArrayVar(&order.Groups, "groups", nil, "`pattern` of the groups whose offsets and settings are copied (default: all)")
	flags.BoolVar(&noGroups, "no-groups", false, "copy no group's offsets or settings")
	flags.BoolVar(&acls, "acls", false, "copy ACLs and quotas; --acls=false ends that, and keeps the copies")
	flags.Var(&throttle, "throttle", "`bytes` per second that all brokers together fetch, such as 50MB; 0: no limit")
	flags.Int16Var(&replicas, "replication-factor", 0, "`number` of replicas for new topics (default: the source's, but at least this cluster's default)")
	flags.BoolVar(&order.DryRun, "dry-run", false, "only show what would be copied, what cannot be, and which permissions are missing")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := cmp.Or(cli.RefuseEmptyFlags(cmd), cli.MutuallyExclusive(cmd, "groups", "no-groups"),
			kafka.ReadPatterns("topics", &order.Topics), kafka.ReadPatterns("exclude", &order.Exclude), kafka.ReadPatterns("groups", &order.Groups)); err != nil {
			return err
		}
		if replicas < 0 {
			return cli.Usagef("--replication-factor is %d; it must be positive", replicas)
		}
		if noGroups {
			order.Groups = []string{}
		}
		order.Source, order.ACLs = args[0], ifGiven(cmd, "acls", acls)
		order.BytesPerSecond, order.ReplicationFactor = ifGiven(cmd, "throttle", throttle.Bytes), ifGiven(cmd, "replication-factor", replicas)
		return connected(conn, func(cmd *cobra.Command, c cluster, _ []string) error { return create(cmd, c, order, out) })(cmd, args)
	}
	return cmd
}

func ifGiven[T any](cmd *cobra.Command, flag string, value T) *T {
	if !cmd.Flags().Changed(flag) {
		return nil
	}
	return &value
}

func create(cmd *cobra.Command, c cluster, order mirrors.Order, out output.Flag) error {
	do := change[mirrors.Order, mirrors.Plan]
	if order.DryRun {
		do = ask
	}
	plan, err := do(cmd.Context(), c, mirrors.Create, order)
	if err != nil {
		return err
	}
	if plan.Created {
		var names []string
		for _, t := range plan.Topics {
			names = append(names, t.Name)
		}
		c.seenEverywhere(cmd, plan.Source, names)
	}
	err = out.Show(cmd.OutOrStdout(), plan, func(w io.Writer) error { return printPlan(&page{w: w}, plan) })
	for _, warning := range plan.Warnings {
		cli.Warnf(cmd, "%s", warning)
	}
	if len(plan.Missing) > 0 {
		return fmt.Errorf("nothing was changed: the login at source %s lacks %s; grant what is listed, or copy less", plan.Source, humanize.Plural(len(plan.Missing), "permission"))
	}
	if len(order.Topics) > 0 {
		return errors.Join(err, incomplete(plan.Skipped))
	}
	return err
}

// incomplete returns an error if any topic was skipped.
func incomplete(skipped []mirrors.Skipped) error {
	topics := slices.DeleteFunc(slices.Clone(skipped), func(s mirrors.Skipped) bool { return s.Kind != "topic" })
	if len(topics) == 0 {
		return nil
	}
	return fmt.Errorf("the mirror lacks %s of the source:\n\t%s", humanize.Plural(len(topics), "matching topic"), strings.Join(skippedLines(topics), "\n\t"))
}

// transactionsNote is always shown, because the source hides the transactional ids that the login may not describe.
const transactionsNote = `transactional ids are not copied: a job that resumes its transactions, such as Flink's exactly-once sink, needs the steps in "Moving from Kafka"`

func printPlan(p *page, plan mirrors.Plan) error {
	var rows [][]any
	var total int64
	unknown := false
	for _, t := range plan.Topics {
		total, unknown = total+max(t.Bytes, 0), unknown || t.Bytes < 0
		rows = append(rows, []any{t.Name, t.Partitions, output.Number(t.Offsets), output.If(t.Bytes >= 0, humanize.Bytes(t.Bytes)), settingsOf(t)})
	}
	p.table(rows, "topic", "partitions", "offsets", "size", "settings")
	p.list("groups", plan.Groups)
	p.list("not copied", skippedLines(plan.Skipped))
	p.list("users to create with quorate user create, because passwords cannot be read", plan.Users)
	p.list("permissions that are missing at the source", plan.Missing)
	p.paragraph().line("%s", transactionsNote)

	what := humanize.Plural(len(plan.Topics), "topic")
	if !unknown {
		what += " (" + humanize.Bytes(total) + " for each replica)"
	}
	if plan.ACLs+plan.Quotas > 0 {
		what += ", " + humanize.Plural(plan.ACLs, "ACL") + ", " + humanize.Plural(plan.Quotas, "quota")
	}
	verb := "would copy"
	if plan.Created {
		verb = "copies"
	}
	p.paragraph().line("mirror %s %s %s and the offsets of %s from cluster %s", plan.Source, verb, what, humanize.Plural(len(plan.Groups), "group"), plan.ClusterID)
	return p.err
}

// settingsOf returns the settings that decide what is kept. JSON has all.
func settingsOf(t mirrors.PlannedTopic) string {
	var shown []string
	for _, name := range []string{"cleanup.policy", "retention.ms", "retention.bytes"} {
		if value, ok := t.Settings[name]; ok {
			shown = append(shown, name+"="+value)
		}
	}
	if more := len(t.Settings) - len(shown); more > 0 {
		shown = append(shown, fmt.Sprintf("(%d more)", more))
	}
	return strings.Join(shown, " ")
}

func skippedLines(all []mirrors.Skipped) (lines []string) {
	for _, s := range all {
		lines = append(lines, s.String())
	}
	return lines
}
