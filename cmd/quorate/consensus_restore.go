package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/node"
	"github.com/quorate/quorate/cmd/quorate/restore"
	"github.com/quorate/quorate/cmd/quorate/server"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/datadir"
)

// dryRunWait is how long a dry run waits for the other nodes by default.
const dryRunWait = 3 * time.Second

// restoreFlags are the flags of `consensus snapshot restore`.
type restoreFlags struct {
	offline
	out            output
	file           string
	keep           []string
	without        []int32
	dryRun         bool
	unsafeTruncate bool
}

func newSnapshotRestore() *cobra.Command {
	f := &restoreFlags{}
	cmd := &cobra.Command{
		Use:   "restore --config FILE --file BACKUP",
		Short: "Put saved metadata back on a stopped cluster",
		Long: `Put saved metadata back on a stopped cluster.

Stop every node. Then run this on all of them at the same time, each with the same file.
Topics, settings, users, passwords, ACLs and quotas become what they are in the file: what
was deleted since comes back, and what was added since goes. Records are not rolled back.
The nodes compare their disks, and each partition is led by a replica that has all its
records. Brokers, replica assignments and the feature level stay as they are.

Nothing is deleted. The present metadata log, and the partitions that the file does not
know, are set aside in the data directory. If the command is interrupted, run it again on
every node.

A dry run lists the changes. It also works on a single node, but then shows only what that
node knows.`,
		Example: `  quorate consensus snapshot restore --config node1.yaml --file metadata.qa --dry-run
  quorate consensus snapshot restore --config node1.yaml --file metadata.qa`,
		Args: cobra.NoArgs,
	}
	f.register(cmd)
	f.out.register(cmd)
	cmd.Flags().Lookup("timeout").Usage = "how long to wait for the other nodes; a dry run waits " + dryRunWait.String() + " unless this is set"
	cmd.Flags().Lookup("linger").Usage = "how long to keep running if the nodes disagree, so that all of them can report it"
	cmd.Flags().StringVarP(&f.file, "file", "f", "", "the `backup`, written by snapshot save or export")
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "only show what would change")
	cmd.Flags().StringSliceVar(&f.keep, "keep", nil, "`topics`, by name or id, to keep as they are, or to bring back if they were set aside")
	cmd.Flags().Int32SliceVar(&f.without, "without", nil, "`ids` of nodes that are permanently lost, and do not take part")
	cmd.Flags().BoolVar(&f.unsafeTruncate, "unsafe-truncate", false, "continue if the commit log is lost or damaged; records that only it had are lost")
	cli.Must(cmd.MarkFlagRequired("file"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := server.LoadConfig(configs.Source{Path: f.config, Env: cli.SettingsEnvironment(), Flags: cmd.Flags()}, cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		if slices.Contains(f.without, cfg.Node.ID) {
			return cli.Usagef("--without names node %d, which is this node", cfg.Node.ID)
		}
		if f.dryRun && !cmd.Flags().Changed("timeout") {
			f.timeout = dryRunWait
		}
		r, err := f.open(cmd, cfg)
		if err != nil {
			return cli.Exit(consensus.ExitConfig, err)
		}
		defer r.dir.Close()
		report, err := r.run(cmd.Context())
		if err != nil {
			return r.explain(err)
		}
		if f.out.format != "table" {
			return f.out.print(cmd.OutOrStdout(), report, nil, nil)
		}
		return report.print(cmd.OutOrStdout())
	}
	return cmd
}

// open reads the file and locks the data directory.
func (f *restoreFlags) open(cmd *cobra.Command, cfg configs.Config) (*restoration, error) {
	if cfg.Log.Level == "info" {
		cfg.Log.Level = "warn" // keep the log from burying the report
	}
	log, err := server.NewLogger(cfg.Log, cmd.ErrOrStderr(), server.IsTerminal(cmd.ErrOrStderr()))
	if err != nil {
		return nil, err
	}
	saved, content, err := readExport(f.file)
	if err != nil {
		return nil, err
	}
	if saved.ClusterID != cfg.Cluster.ID {
		return nil, fmt.Errorf("%s belongs to cluster %q, but cluster/id is %q", f.file, saved.ClusterID, cfg.Cluster.ID)
	}
	for i := range f.keep {
		f.keep[i] = strings.TrimSpace(f.keep[i])
	}
	f.keep, f.without = slices.Compact(slices.Sorted(slices.Values(f.keep))), slices.Compact(slices.Sorted(slices.Values(f.without)))
	dir, err := datadir.OpenForRestore(cfg.Node.DataDir, node.Identity(cfg), f.dryRun)
	if err != nil {
		return nil, err
	}
	request := fmt.Sprintf("%x %s %q %v", sha256.Sum256(content), cfg.Consensus.Backend, f.keep, f.without)
	return &restoration{restoreFlags: f, cfg: cfg, log: log, dir: dir, saved: saved, request: request}, nil
}

// explain adds what state the node is in, and what to do next.
func (r *restoration) explain(err error) error {
	if pending, markerErr := r.dir.Pending(); !r.dryRun && (pending != nil || markerErr != nil) {
		return fmt.Errorf("%w; the restore is not finished, and this node does not start until it is: run this again on every node", err)
	}
	if absent, ok := errors.AsType[*restore.AbsentError](err); ok {
		return fmt.Errorf("%w; nothing was changed: stop every node and run this on all of them at the same time, or, for nodes that are permanently lost, pass --without %s",
			err, ids(slices.Concat(r.without, absent.Nodes)))
	}
	if errors.Is(err, restore.ErrDisagree) {
		return cli.Exit(consensus.ExitConfig, fmt.Errorf("%w; nothing was changed", err))
	}
	return fmt.Errorf("%w; the metadata was not changed", err)
}
