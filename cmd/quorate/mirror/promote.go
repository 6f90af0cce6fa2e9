package mirror

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

func newPromote(conn *kafka.Connection) *cobra.Command {
	var (
		out output.Flag
		req mirrors.Promotion
	)
	cmd := &cobra.Command{
		Use:   "promote TOPIC...",
		Short: "Make mirrored topics writable, permanently",
		Long: `Make mirrored topics writable, all or none. They never follow their source again.

Stop their producers first. The command refuses while a transaction is open at the source, or a
record has not been copied. It copies the groups' offsets once more. With --all, it also refuses
while a matching topic of the source is not mirrored. After the last topic, nothing more is copied.

--force is for a source that is lost. It does not ask the source, and prints the last known lag.
Records that had not been copied are then missing, perhaps including part of a transaction.

Retention applies from the promotion on. It is turned off for a topic that is set to keep less
than at the source. --force also turns it off for topics that are stopped, paused, or not known
to have followed within retention.ms.

Exit codes: 0 promoted; 1 refused, or promoted while the source may still have been written to;
2 wrong usage.`,
		Example: `  quorate mirror promote orders payments
  quorate mirror promote old --all --force`,
		Args: cli.Arguments(1, -1),
	}
	out.Register(cmd)
	cmd.Flags().BoolVar(&req.Force, "force", false, "promote without asking the source, even if records are missing")
	cmd.Flags().BoolVar(&req.All, "all", false, "take the name of a mirror instead, and promote all its topics")
	cmd.RunE = connected(conn, func(cmd *cobra.Command, c cluster, args []string) error {
		known, err := ask(cmd.Context(), c, mirrors.Describe, mirrors.Query{})
		if err == nil {
			req.Topics, err = topicsToPromote(known, args, req.All)
		}
		if err != nil {
			return err
		}
		if req.Force {
			cli.Warnf(cmd, "a promoted topic applies its retention, which deletes the records that have expired while the source was away")
		}
		done, err := change(cmd.Context(), c, mirrors.Promote, req)
		if err != nil {
			return err
		}
		c.seenEverywhere(cmd, "", req.Topics)
		err = out.Show(cmd.OutOrStdout(), done, func(w io.Writer) error { return printPromoted(&page{w: w}, req, done) })
		for _, warning := range done.Warnings {
			cli.Warnf(cmd, "%s", warning)
		}
		if len(done.Late) > 0 {
			return fmt.Errorf("the topics are promoted, but the source may have records that are missing here; stop its producers, and copy those records by hand:\n\t%s", strings.Join(done.Late, "\n\t"))
		}
		return err
	})
	return cmd
}

// topicsToPromote lets the mirror's name precede the topics, as in the other commands. Promotion is permanent, so that
// name alone never stands for all topics.
func topicsToPromote(known []mirrors.Status, args []string, all bool) ([]string, error) {
	isTopic := slices.ContainsFunc(known, func(m mirrors.Status) bool { return slices.Contains(namesOf(m.Topics), args[0]) })
	if isTopic && !all {
		return cli.Unique(args), nil
	}
	chosen, err := selectFrom(known, args)
	switch {
	case err != nil:
		return nil, err
	case all && len(chosen.named) > 0:
		return nil, cli.Usagef("--all takes only the name of a mirror, such as %s", chosen.Source)
	case !all && len(chosen.named) == 0:
		return nil, cli.Usagef("%s is a mirror: name the topics to promote, or add --all", chosen.Source)
	case len(chosen.Topics) == 0:
		return nil, fmt.Errorf("%s has no topics to promote", chosen)
	}
	return namesOf(chosen.Topics), nil
}

func printPromoted(p *page, req mirrors.Promotion, done mirrors.Promoted) error {
	for _, name := range req.Topics {
		p.line("promoted %s", name)
	}
	if req.Force {
		p.paragraph().line("source %s was not asked; this is what was last known:", done.Source)
		printPartitions(p, done.Topics)
	}
	printGroups(p, done.Groups)
	p.paragraph().line("%s", transactionsNote)
	return p.err
}
