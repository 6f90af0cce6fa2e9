package offline

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backup"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/restore"
	"github.com/quorate/quorate/core/replication/replica"
)

// Recovery starts a new metadata log from what is left after the loss of a majority. This node is its only voter.
type Recovery struct {
	Runner
	Survivors []string // the data directories of other stopped nodes
	Archive   string   // if set, the metadata comes from this file instead of a log
	// Confirm receives the report before anything changes, and decides whether the recovery continues.
	Confirm func(RecoveryReport) (bool, error)
}

// Run recovers the node, or finishes an interrupted recovery.
func (r *Recovery) Run(ctx context.Context, cfg configs.Config, stdout, stderr io.Writer) error {
	log, err := newLogger(quiet(cfg), stderr)
	if err != nil {
		return err
	}
	n, err := inspect(ctx, quiet(cfg))
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	if cfg = n.cfg; n.replica.Observes() {
		return cli.Exit(consensus.ExitConfig, fmt.Errorf("node %d is an observer, and has no metadata log to recover: run this on a voter or a learner; if none is left, use quorate consensus snapshot restore", cfg.Node.ID))
	}
	if _, err := salvagerOf(cfg.Consensus.Backend); err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	dir, finished, err := datadir.OpenForRecovery(cfg.Node.DataDir, node.Identity(cfg))
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	defer dir.Close()
	if finished != "" {
		_, err := fmt.Fprintf(stdout, "the interrupted recovery is now complete\n%s", nextSteps(cfg, finished))
		return err
	}
	found, observers, err := r.find(n, log)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	best := furthest(found)
	report := newRecoveryReport(cfg, found, observers, best)
	report.Archive = r.Archive
	strays, err := replica.Strays(cfg.Node.DataDir, cfg.Node.ID, best.image)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	report.Unknown = strayNames(strays)
	for _, o := range observers {
		strays, err := replica.Strays(o.dir, o.node, best.image)
		if err != nil {
			return cli.Exit(consensus.ExitConfig, err)
		}
		for _, name := range strayNames(strays) {
			report.UnknownOnObservers = append(report.UnknownOnObservers, fmt.Sprintf("%s on node %d", name, o.node))
		}
	}
	copies, err := surveyCopies(best.image, append(observers, survivor{node: cfg.Node.ID, dir: cfg.Node.DataDir}), cfg.Node.DataDir, log)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	if confirmed, err := r.Confirm(report); err != nil || !confirmed {
		return err
	}
	img, err := recovered(best.image, copies)
	if err != nil {
		return err
	}
	if err := keepCommitted(cfg, best.image, log); err != nil {
		return err
	}
	return r.recover(ctx, cfg, dir, img, log, stdout)
}

// recovered returns the image that the new log starts with.
func recovered(img *metadata.Image, copies map[int32][]replica.Copy) (*metadata.Image, error) {
	img, err := restore.LeaveLoglets(img, copies).AheadOfLogs(time.Now()) // first, because it also ends the freeze of a switch
	if err != nil {
		return nil, cli.Exit(consensus.ExitConfig, err)
	}
	if img, err = restore.PreferComplete(img, copies); err != nil {
		return nil, err
	}
	return withBrokersFenced(img)
}

// find reads what is left of the metadata log.
func (r *Recovery) find(n stopped, log *slog.Logger) (found []survivor, observers []survivor, err error) {
	if r.Archive == "" {
		return n.salvageAll(r.Survivors, log)
	}
	archived, err := salvageArchive(n.cfg, r.Archive)
	return []survivor{archived}, nil, err
}

// withBrokersFenced returns an image in which no broker counts as running. Otherwise the survivor, when it
// registers, would leave every ISR to lost brokers whose sessions have yet to expire.
func withBrokersFenced(img *metadata.Image) (*metadata.Image, error) {
	d := metadata.NewDelta(img)
	for b := range img.Brokers() {
		if err := d.Replay(metadata.BrokerChangeRecord{ID: b.ID, Epoch: b.Epoch, Fenced: new(true)}); err != nil {
			return nil, err
		}
	}
	return d.Snapshot(), nil
}

// recover builds the new log and replaces the old one with it.
func (r *Recovery) recover(ctx context.Context, cfg configs.Config, dir *datadir.Recovery, img *metadata.Image, log *slog.Logger, stdout io.Writer) error {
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
	err = r.launch(ctx, spec, log, func(ctx context.Context, client consensus.Client) error {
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
	_, err = fmt.Fprintf(stdout, "\nrecovered: %s\nthe former log is kept in %s\n%s", backup.Inventory(img), kept, nextSteps(cfg, incarnation))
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
