package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/node"
	"github.com/quorate/quorate/cmd/quorate/server"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/datadir"
	"github.com/quorate/quorate/core/metadata"
)

func newConsensusImport() *cobra.Command {
	o := &offline{}
	var file string
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "import --config FILE --file EXPORT",
		Short: "Import exported metadata into another backend, on a stopped node",
		Long: `Import a cluster's metadata into the backend that is named in this node's config file.

Set consensus/backend to the new backend in the config file of every node. Then run this
on all of them at the same time, each with the same export: it starts the new backends
without the brokers, and the leader writes the metadata into the new log. Topics keep
their ids and records their offsets. Leader epochs, broker epochs and producer ids continue
far above those of the export, because the partitions' logs may contain later ones. The
former backend's log stays where it is.

When a node starts, it removes partitions from its disk that the metadata does not assign
to it. Therefore an export that lacks a partition on this node's disk is refused, for
example one that is older than the topic.

To put a backup back on the same backend, use "quorate consensus snapshot restore".`,
		Args: cobra.NoArgs,
	}
	o.register(cmd)
	cmd.Flags().StringVarP(&file, "file", "f", "", "the export")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be imported")
	cli.Must(cmd.MarkFlagRequired("file"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := server.LoadConfig(configs.Source{Path: o.config, Env: cli.SettingsEnvironment(), Flags: cmd.Flags()}, cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		img, content, err := readExport(file)
		if err != nil {
			return cli.Exit(consensus.ExitConfig, err)
		}
		if img.ClusterID != cfg.Cluster.ID {
			return cli.Exit(consensus.ExitConfig, fmt.Errorf("%s belongs to cluster %q, but cluster/id is %q", file, img.ClusterID, cfg.Cluster.ID))
		}
		had, err := o.checkImport(cmd.Context(), cfg, file, img)
		if err != nil {
			return cli.Exit(consensus.ExitConfig, err)
		}
		if dryRun {
			return wouldImport(cmd.OutOrStdout(), cfg, had, img)
		}
		return o.importInto(cmd.Context(), cfg, had, img, content, cmd.OutOrStdout(), cmd.ErrOrStderr())
	}
	return cmd
}

func (o *offline) importInto(ctx context.Context, cfg configs.Config, had string, img *metadata.Image, content []byte, stdout, stderr io.Writer) error {
	log, err := server.NewLogger(cfg.Log, stderr, server.IsTerminal(stderr))
	if err != nil {
		return err
	}
	if img, err = img.AheadOfLogs(time.Now()); err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	sum := sha256.Sum256(content)
	dir, err := datadir.OpenForImport(cfg.Node.DataDir, node.Identity(cfg), hex.EncodeToString(sum[:]))
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	defer dir.Close()
	spec, err := node.HostSpec(cfg)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	for i := range spec.Groups[0].Members { // nodes keep their replicas' ids
		m := &spec.Groups[0].Members[i]
		if b, ok := img.Broker(m.BrokerID); ok && b.Replica != 0 {
			m.ReplicaID = b.Replica
		}
	}
	return o.runSpec(ctx, spec, log, func(ctx context.Context, client consensus.Client) error {
		arrived, err := metadata.Import(ctx, client, consensus.Metadata, img, log)
		if errors.Is(err, metadata.ErrNotEmpty) && had == cfg.Consensus.Backend {
			return cli.Exit(consensus.ExitConfig, sameBackendError(cfg))
		}
		if errors.Is(err, metadata.ErrNotEmpty) {
			return cli.Exit(consensus.ExitConfig, fmt.Errorf("the new log in consensus/%s holds other metadata, probably of an interrupted import: move consensus/%[1]s.import aside in the data directory of every node, and import again, which sets that log aside", cfg.Consensus.Backend))
		}
		if err != nil {
			return fmt.Errorf("import: %w", err)
		}
		if err := dir.Adopt(); err != nil {
			return err
		}
		if had == cfg.Consensus.Backend {
			fmt.Fprintf(stdout, "%s already has this metadata: %s\n", had, inventory(arrived))
			return nil
		}
		fmt.Fprintf(stdout, "imported into %s: %s\n", cfg.Consensus.Backend, inventory(arrived))
		return nil
	})
}
