package consensus

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/login"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/node/metadatarecovery"
)

// confirmFlag lets scripts answer the second confirmation prompt.
const confirmFlag = "i-understand-that-data-may-be-lost"

func newRecover() *cobra.Command {
	n := nodeFlags{quiet: true}
	var r metadatarecovery.Recovery
	var out output.Flag
	var dryRun, yes, sure bool
	var rollback login.RollbackFlags
	cmd := &cobra.Command{
		Use:   "recover --config FILE",
		Short: "Recover a cluster that has permanently lost its majority, from one surviving node",
		Long: `Recover a cluster that has permanently lost its majority, from one surviving node.

This is the last resort: if a majority of the nodes can be brought back with their disks,
do that instead. Stop the remaining nodes, then run this on one that is no observer.
It reads the metadata log on the node's disk, and in the data directories of other survivors
if you name them. It takes the most recent one, shows what may be lost, and asks twice. Then it
starts a new log with the same metadata, in which this node is the only voter. Topics keep
their ids, records their offsets, and groups their committed offsets. Leader epochs, broker
epochs and producer ids continue far above those that were found, because the partitions'
logs may contain later ones. The old log is kept next to the new one.

The new log belongs to a new incarnation of the cluster. Nodes that return with their old
data are refused; move their data directories aside and start them with empty ones.
Observers can be started again. Like this node, they keep the directories of partitions that
the recovered metadata lacks. Name them all with --survivor: each partition continues from its
most complete copies on this node and on those observers.

With --archive, users, passwords and ACLs stay as they are in the node's log or in its copy of
the metadata, if either can be read and is newer. The command lists what it leaves out.`,
		Example: `  quorate consensus recover --config node3.yaml --dry-run
  quorate consensus recover --config node3.yaml --survivor /mnt/node4/data`,
		Args: cobra.NoArgs,
	}
	out.Register(cmd)
	rollback.Register(cmd)
	n.registerConfig(cmd, "the survivor's config `file`")
	cmd.Flags().StringSliceVar(&r.Survivors, "survivor", nil, "the data `directory` of another stopped survivor, or a copy of it")
	cmd.Flags().StringVar(&r.Archive, "archive", "", "take the metadata from this `file`, written by snapshot save, if the survivor's metadata log is damaged")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be recovered and what may be lost")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask; needs --"+confirmFlag+" as well")
	cmd.Flags().BoolVar(&sure, confirmFlag, false, "required by --yes")
	cli.DurationVar(cmd.Flags(), &n.runner.Timeout, "timeout", 2*time.Minute, "how long creating the new log may take")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cli.MutuallyExclusive(cmd, "archive", "survivor"); err != nil {
			return err
		}
		if yes != sure {
			return cli.Usagef("--yes and --%s must be used together", confirmFlag)
		}
		var err error
		if r.Rollback, err = rollback.Read("archive", r.Archive != ""); err != nil {
			return err
		}
		cfg, err := n.load(cmd)
		if err != nil {
			return err
		}
		r.Runner = n.runner
		r.Confirm = func(report metadatarecovery.RecoveryReport) (bool, error) {
			err := out.Show(cmd.OutOrStdout(), report, recoveryText(report).print)
			if err == nil && !dryRun && !yes {
				err = confirmRecovery(report, cmd.InOrStdin(), cmd.ErrOrStderr())
			}
			return err == nil && !dryRun, err
		}
		recovered, err := r.Run(cmd.Context(), cfg)
		if err != nil || recovered == nil {
			return withExitCode(err)
		}
		return printRecovered(cmd.OutOrStdout(), cfg, recovered)
	}
	return cmd
}

// confirmRecovery asks the two questions. It fails unless both are confirmed.
func confirmRecovery(r metadatarecovery.RecoveryReport, in io.Reader, out io.Writer) error {
	lines := bufio.NewScanner(in)
	for _, q := range []struct{ question, want string }{
		{fmt.Sprintf("Is a majority of the nodes permanently lost, and will %s never be started again with their old data? Type yes: ", recoveryText(r).others()), "yes"},
		{"To recover from this node and accept the losses listed above, type the cluster's id: ", r.Cluster},
	} {
		fmt.Fprint(out, q.question)
		if !lines.Scan() {
			fmt.Fprintln(out)
			return errors.Join(cli.Usagef("nothing was changed: this command asks for confirmation on a terminal; in scripts, pass --yes --%s", confirmFlag), lines.Err())
		}
		if got := strings.TrimSpace(lines.Text()); got != q.want {
			return fmt.Errorf("nothing was changed: the answer was %q, not %q", got, q.want)
		}
	}
	return nil
}
