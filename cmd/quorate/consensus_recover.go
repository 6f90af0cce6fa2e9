package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/node"
	"github.com/quorate/quorate/cmd/quorate/server"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/datadir"
	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/core/replica"
)

// recovery is one run of `consensus recover`.
type recovery struct {
	offline
	out       output
	survivors []string
	archive   string
	dryRun    bool
	yes, sure bool
}

// confirmFlag lets scripts answer the second confirmation prompt.
const confirmFlag = "i-understand-that-data-may-be-lost"

func newConsensusRecover() *cobra.Command {
	r := &recovery{}
	cmd := &cobra.Command{
		Use:   "recover --config FILE",
		Short: "Recover a cluster that has permanently lost its majority, from one surviving node",
		Long: `Recover a cluster that has permanently lost its majority, from one surviving node.

This is the last resort: if a majority of the nodes can be brought back with their disks,
do that instead. Stop the remaining nodes, then run this on one of them. It reads the
metadata log on the node's disk, and in the data directories of other survivors if you
name them. It takes the most recent one, shows what may be lost, and asks twice. Then it
starts a new log with the same metadata, in which this node is the only voter. Topics keep
their ids, records their offsets, and groups their committed offsets. Leader epochs, broker
epochs and producer ids continue far above those that were found, because the partitions'
logs may contain later ones. The old log is kept next to the new one.

The new log belongs to a new incarnation of the cluster. Nodes that return with their old
data are refused; move their data directories aside and start them with empty ones.`,
		Example: `  quorate consensus recover --config node3.yaml --dry-run
  quorate consensus recover --config node3.yaml --survivor /mnt/node4/data`,
		Args: cobra.NoArgs,
	}
	r.out.register(cmd)
	cmd.Flags().StringVarP(&r.config, "config", "c", "", "the survivor's config `file`")
	cmd.Flags().StringSliceVar(&r.survivors, "survivor", nil, "the data `directory` of another stopped survivor, or a copy of it")
	cmd.Flags().StringVar(&r.archive, "archive", "", "take the metadata from this `file`, written by snapshot save, if the survivor's metadata log is damaged")
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "only show what would be recovered and what may be lost")
	cmd.Flags().BoolVar(&r.yes, "yes", false, "do not ask; needs --"+confirmFlag+" as well")
	cmd.Flags().BoolVar(&r.sure, confirmFlag, false, "required by --yes")
	cmd.Flags().DurationVar(&r.timeout, "timeout", 2*time.Minute, "how long creating the new log may take")
	configs.AddFlags(cmd.Flags())
	cli.Must(cmd.MarkFlagRequired("config"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cli.MutuallyExclusive(cmd, "archive", "survivor"); err != nil {
			return err
		}
		if r.yes != r.sure {
			return cli.Usagef("--yes and --%s must be used together", confirmFlag)
		}
		cfg, err := server.LoadConfig(configs.Source{Path: r.config, Env: cli.SettingsEnvironment(), Flags: cmd.Flags()}, cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		return r.run(cmd, cfg)
	}
	return cmd
}

func (r *recovery) run(cmd *cobra.Command, cfg configs.Config) error {
	if cfg.Log.Level == "info" {
		cfg.Log.Level = "warn" // keep the log from burying the report
	}
	log, err := server.NewLogger(cfg.Log, cmd.ErrOrStderr(), server.IsTerminal(cmd.ErrOrStderr()))
	if err != nil {
		return err
	}
	salvager, err := salvagerOf(cfg)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	dir, finished, err := datadir.OpenForRecovery(cfg.Node.DataDir, node.Identity(cfg))
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	defer dir.Close()
	if finished != "" {
		_, err := fmt.Fprintf(cmd.OutOrStdout(), "the interrupted recovery is now complete\n%s", nextSteps(cfg, finished))
		return err
	}
	found, err := r.find(salvager, cfg, dir.LogDir())
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	best := furthest(found)
	report := newRecoveryReport(cfg, found, best)
	report.Archive = r.archive
	strays, err := replica.Strays(cfg.Node.DataDir, cfg.Node.ID, best.image)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	report.Unknown = strayNames(strays)
	if err := r.tell(cmd, report); err != nil || r.dryRun {
		return err
	}
	if !r.yes {
		if err := report.ask(cmd.InOrStdin(), cmd.ErrOrStderr()); err != nil {
			return err
		}
	}
	return r.recover(cmd.Context(), cfg, dir, best.image, log, cmd.OutOrStdout())
}

// find reads what is left of the metadata log.
func (r *recovery) find(s consensus.Salvager, cfg configs.Config, log string) ([]survivor, error) {
	if r.archive == "" {
		return salvageAll(s, cfg, log, r.survivors)
	}
	archived, err := salvageArchive(cfg, r.archive)
	return []survivor{archived}, err
}

func (r *recovery) tell(cmd *cobra.Command, report recoveryReport) error {
	if r.out.format != "table" {
		return r.out.print(cmd.OutOrStdout(), report, nil, nil)
	}
	return report.print(cmd.OutOrStdout())
}

// recover builds the new log and replaces the old one with it.
func (r *recovery) recover(ctx context.Context, cfg configs.Config, dir *datadir.Recovery, img *metadata.Image, log *slog.Logger, stdout io.Writer) error {
	img, err := img.AheadOfLogs(time.Now())
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	incarnation, err := newIncarnation()
	if err != nil {
		return err
	}
	spec, err := node.HostSpec(cfg)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	if spec.Start.DataDir, err = dir.NewLogDir(); err != nil {
		return err
	}
	spec.Start.ClusterID = consensus.ClusterIncarnation(cfg.Cluster.ID, incarnation)
	group := &spec.Groups[0]
	group.Mode = consensus.OpenBootstrap
	group.Members = []consensus.Member{{
		ReplicaID: spec.Start.ReplicaID, BrokerID: cfg.Node.ID, Address: cfg.Consensus.Peer.Advertise, Role: consensus.Voter,
	}}
	err = r.runSpec(ctx, spec, log, func(ctx context.Context, client consensus.Client) error {
		_, err := metadata.Import(ctx, client, consensus.Metadata, img, log)
		return err
	})
	if err != nil {
		return fmt.Errorf("create the new log: %w; nothing was changed", err)
	}
	if err := keepUnknown(cfg, img, log); err != nil {
		return fmt.Errorf("%w; the metadata was not changed", err)
	}
	kept, err := dir.Complete(incarnation)
	if err != nil {
		return fmt.Errorf("move the new log into place: %w; run this again to finish", err)
	}
	_, err = fmt.Fprintf(stdout, "\nrecovered: %s\nthe former log is kept in %s\n%s", inventory(img), kept, nextSteps(cfg, incarnation))
	return err
}

// keepUnknown makes sure that the partitions that img lacks are complete, and that no start removes them.
func keepUnknown(cfg configs.Config, img *metadata.Image, log *slog.Logger) error {
	strays, err := replica.Strays(cfg.Node.DataDir, cfg.Node.ID, img)
	if err != nil || len(strays) == 0 {
		return err
	}
	if err := node.ReplayCommitLog(cfg, false, log, img); err != nil {
		log.Warn("cannot replay the commit log; partitions that the metadata lacks may be missing their last records", "error", err)
	}
	return replica.Disown(cfg.Node.DataDir, cfg.Node.ID, img)
}

// newIncarnation names the cluster's incarnation after a recovery.
func newIncarnation() (string, error) {
	var b [6]byte
	if _, err := rand.Read(b[:]); err != nil {
		return "", err
	}
	return hex.EncodeToString(b[:]), nil
}

// nextSteps describes the operator's remaining steps.
func nextSteps(cfg configs.Config, incarnation string) string {
	return fmt.Sprintf(`this is now incarnation %s of cluster %s. Start node %d. Nodes that join it need an empty
data directory, and in their config file:

  consensus:
    incarnation: %q
`, incarnation, cfg.Cluster.ID, cfg.Node.ID, incarnation)
}

// ask asks the two questions. It fails unless both are confirmed.
func (r recoveryReport) ask(in io.Reader, out io.Writer) error {
	lines := bufio.NewScanner(in)
	for _, q := range []struct{ question, want string }{
		{fmt.Sprintf("Is a majority of the nodes permanently lost, and will %s never be started again with their old data? Type yes: ", r.others()), "yes"},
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
