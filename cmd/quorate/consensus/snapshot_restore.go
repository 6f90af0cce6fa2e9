package consensus

import (
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/login"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/metadatarecovery"
	"github.com/quorate/quorate/core/storage/missingmount"
)

// dryRunWait is how long a dry run waits for the other nodes by default.
const dryRunWait = 3 * time.Second

func newSnapshotRestore() *cobra.Command {
	n := nodeFlags{quiet: true}
	var f metadatarecovery.Restore
	var out output.Flag
	var allowUnmounted bool
	var rollback login.RollbackFlags
	cmd := &cobra.Command{
		Use:   "restore --config FILE [--file BACKUP]",
		Short: "Give a stopped cluster a new metadata log, from a file or from the nodes' own copies",
		Long: `Give a stopped cluster a new metadata log, from a file or from the nodes' own copies.

Stop every node. Then run this on all of them, observers too, at once and with the same flags.
Run it as the user that the node runs as. The new log gets the backend that consensus/backend
names on all members. If they differ, it gets the one that the cluster ran last.

Without --file, the cluster keeps the newest metadata on its disks. That leaves a backend that
has failed, and needs nothing from it. See docs/operations/repair.md.

With --file, topics, settings and quotas become what they are in the file: what was deleted
since comes back, and what was added since goes. Users, passwords and ACLs stay as they are,
except that the file's denials return, and the command lists what it has left out.
--restore-user and --accept-old-access bring that back. If the cluster's own metadata is lost,
or is older than the file, everything is restored.

Records are not rolled back. The nodes compare their disks, and each partition is led by a
replica that has all its records. Brokers, replica assignments and the feature level stay as
they are.

The restore refuses settings with which the nodes would delete or compact records that they
keep now, such as a shorter retention. --keep protects a topic, and --accept-expiry goes ahead.

If the nodes have two histories, the restore keeps the one that most nodes had, or that the
cluster has continued, and sets the other aside. If it cannot tell, it asks for --history.

Nothing is deleted. The present metadata log, and the partitions that the restored metadata
does not know, are set aside in the data directory. If the command is interrupted, run it
again on every node.

A dry run lists the changes. It also works on a single node, but then shows only what that
node knows.`,
		Example: `  quorate consensus snapshot restore --config node1.yaml --file metadata.qa --dry-run
  quorate consensus snapshot restore --config node1.yaml --file metadata.qa`,
		Args: cobra.NoArgs,
	}
	n.register(cmd)
	out.Register(cmd)
	rollback.Register(cmd)
	cmd.Flags().Lookup("timeout").Usage = "how long to wait for the other nodes; a dry run waits " + dryRunWait.String() + " unless this is set"
	cmd.Flags().Lookup("linger").Usage = "how long to keep running if the nodes disagree, so that all of them can report it"
	cmd.Flags().StringVarP(&f.File, "file", "f", "", "the `backup`, written by snapshot save or export; - for standard input (default: the newest metadata on the nodes)")
	cmd.Flags().BoolVar(&f.DryRun, "dry-run", false, "only show what would change")
	cmd.Flags().StringSliceVar(&f.Keep, "keep", nil, "`topics`, by name or id, to keep as they are, or to bring back if they were set aside")
	cmd.Flags().BoolVar(&f.AcceptExpiry, "accept-expiry", false, "restore even settings that then delete or compact records")
	cmd.Flags().BoolVar(&allowUnmounted, "allow-unmounted", false, "take an empty data directory as lost, although its disk is only not mounted")
	cmd.Flags().Int32SliceVar(&f.Without, "without", nil, "`ids` of nodes that are permanently lost, and do not take part")
	cmd.Flags().Int32SliceVar(&f.History, "history", nil, "`ids` of the nodes whose history to keep if there are two, in order of preference")
	cmd.Flags().BoolVar(&f.UnsafeTruncate, "unsafe-truncate", false, "continue if the commit log is lost or damaged; records that only it had are lost")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if f.File == "" && cmd.Flags().Changed("file") { // such as an unset variable in a script
			return cli.Usagef("--file is empty: name a backup, or leave the flag out to keep the nodes' own metadata")
		}
		var err error
		if f.Rollback, err = rollback.Read("file", f.File != ""); err != nil {
			return err
		}
		cfg, err := n.load(cmd)
		if err != nil {
			return err
		}
		if slices.Contains(f.Without, cfg.Node.ID) {
			return cli.Usagef("--without names node %d, which is this node", cfg.Node.ID)
		}
		if err := node.CheckMounts(cfg, missingmount.System()); err != nil && !allowUnmounted {
			return cli.Exit(consensus.ExitConfig, err)
		}
		f.Runner = n.runner
		if f.DryRun && !cmd.Flags().Changed("timeout") {
			f.Timeout = dryRunWait
		}
		report, err := f.Run(cmd.Context(), cfg)
		if report != nil {
			err = errors.Join(out.Show(cmd.OutOrStdout(), report, restoreText(*report).print), err)
		}
		return withExitCode(err)
	}
	return cmd
}
