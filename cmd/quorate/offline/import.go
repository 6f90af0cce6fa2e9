package offline

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/identity"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backup"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/view/phrase"
)

// Import writes an export into the backend that cfg names. All nodes must do this at the same time. On a node that
// gets no replica of the new log, it only checks that the export has the node's partitions.
func (o Runner) Import(ctx context.Context, cfg configs.Config, file string, dryRun bool, stdout, stderr io.Writer) error {
	img, content, err := backup.ReadExport(file, cfg.Cluster.ID)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	own, err := datadir.ReplicaOf(cfg.Node.DataDir, node.Identity(cfg))
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	had, err := o.checkImport(ctx, cfg, own, file, img)
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	voters := importingNodes(cfg, img)
	switch listed := slices.Contains(voters, cfg.Node.ID); {
	case own.Observes() && (!listed || cfg.Consensus.Role == "observer"):
		_, err := fmt.Fprintf(stdout, "node %d is an observer and needs no import; the export has all its partitions\n", cfg.Node.ID)
		return err
	case !listed && img.FeatureLevel >= metadata.ObserversLevel:
		return becomeObserver(cfg, dryRun, stdout)
	case dryRun:
		err = wouldImport(stdout, cfg, had, img)
	default:
		err = o.importInto(ctx, cfg, had, img, content, stdout, stderr)
	}
	if err == nil && len(voters) > 1 {
		_, err = fmt.Fprintf(stdout, "the new log's voters are nodes %s; each of them must import, and name the same nodes\n", phrase.IDs(voters))
	}
	return err
}

// importingNodes returns the nodes that get a replica of the new log: those that would found a cluster with this
// config file, except any that have left.
func importingNodes(cfg configs.Config, img *metadata.Image) []int32 {
	if img.FeatureLevel < metadata.ObserversLevel {
		return slices.Sorted(maps.Keys(cfg.Consensus.Peers))
	}
	return slices.DeleteFunc(membership.Founders(cfg.Consensus.Peers), func(id int32) bool {
		_, registered := img.Broker(id)
		return !registered
	})
}

// becomeObserver is the import of a member that joined later. The others know no address for it in the new log.
func becomeObserver(cfg configs.Config, dryRun bool, stdout io.Writer) error {
	becomes := "would become"
	if !dryRun {
		if err := datadir.ImportAsObserver(cfg.Node.DataDir, node.Identity(cfg)); err != nil {
			return cli.Exit(consensus.ExitConfig, err)
		}
		becomes = "is now"
	}
	_, err := fmt.Fprintf(stdout, "node %d is not in its own consensus/peers, so it %s an observer; quorate consensus promote makes it a voter again\n"+
		"if the other nodes name it as a voter of the new log, list it there instead, and import again on all of them\n", cfg.Node.ID, becomes)
	return err
}

func (o Runner) importInto(ctx context.Context, cfg configs.Config, had string, img *metadata.Image, content []byte, stdout, stderr io.Writer) error {
	log, err := newLogger(cfg, stderr)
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
	spec.Groups[0].Members = nil
	for _, id := range importingNodes(cfg, img) {
		m := consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: cfg.Consensus.Peers[id], Role: consensus.Voter}
		if b, ok := img.Broker(id); ok && b.Replica != 0 { // nodes keep their replicas' ids
			m.ReplicaID = b.Replica
		}
		spec.Groups[0].Members = append(spec.Groups[0].Members, m)
	}
	return o.launch(ctx, spec, log, func(ctx context.Context, client consensus.Client) error {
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
		if err := identity.ForgetLog(ctx, dir.Path); err != nil {
			return err
		}
		if err := dir.Adopt(); err != nil {
			return err
		}
		if had == cfg.Consensus.Backend {
			fmt.Fprintf(stdout, "%s already has this metadata: %s\n", had, backup.Inventory(arrived))
			return nil
		}
		fmt.Fprintf(stdout, "imported into %s: %s\n", cfg.Consensus.Backend, backup.Inventory(arrived))
		return nil
	})
}

// checkImport makes the checks that an import and its dry run share, and returns the node's present
// backend. On the same backend, only an import that this node has already finished may be repeated:
// the other nodes may need its vote to finish theirs.
func (o Runner) checkImport(ctx context.Context, cfg configs.Config, own datadir.Replica, file string, img *metadata.Image) (had string, err error) {
	if had, err = datadir.CheckImport(cfg.Node.DataDir, node.Identity(cfg)); err != nil {
		return "", err
	}
	if own.Observes() { // it has no backend
		return "", cmp.Or(refuseStrays(cfg, file, img), o.checkLoglets(ctx, cfg, file, img))
	}
	logs, err := datadir.GenerationsOf(cfg.Node.DataDir)
	if err := cmp.Or(err, refuseSwitch(cfg.Node.ID, logs, img.Switch)); err != nil {
		return "", err
	}
	if had == cfg.Consensus.Backend {
		if logs.Highest > 0 { // an import resets this, so the log is not that of one
			return "", sameBackendError(cfg)
		}
		present, err := o.readOwnLog(ctx, stopped{file: cfg, cfg: cfg, logs: logs}, slog.New(slog.DiscardHandler))
		if !errors.Is(err, errNeedsPeers) && (err != nil || !present.image.SameIgnoringRaised(img)) {
			return "", sameBackendError(cfg)
		}
		return had, refuseStrays(cfg, file, img)
	}
	return had, cmp.Or(refuseStrays(cfg, file, img), o.checkLoglets(ctx, cfg, file, img))
}

func sameBackendError(cfg configs.Config) error {
	return fmt.Errorf("node %d already uses %s, and import only changes backends: to put this file back, use quorate consensus snapshot restore; to change backends, set consensus/backend to the new one", cfg.Node.ID, cfg.Consensus.Backend)
}

// refuseStrays rejects metadata that would make the node lose track of records at startup.
func refuseStrays(cfg configs.Config, file string, img *metadata.Image) error {
	strays, err := replica.Strays(cfg.Node.DataDir, cfg.Node.ID, img)
	if err != nil {
		return fmt.Errorf("look for partitions that %s lacks: %w", file, err)
	}
	if len(strays) == 0 {
		return nil
	}
	var b strings.Builder
	fmt.Fprintf(&b, "with %s node %d would remove, or set aside, the records of %s on its disk when it starts:\n", file, cfg.Node.ID, phrase.Plural(len(strays), "partition"))
	for _, line := range strayLines(strays, file) {
		fmt.Fprintf(&b, "  %s\n", line)
	}
	fmt.Fprintf(&b, `nothing was changed. If the export is older than these partitions, set consensus/backend
back, start and stop the cluster, and import a new export. If you do not need their records,
for example because the topic was deleted while this node was down, move the directories out
of %s first`, cfg.Node.DataDir)
	return fmt.Errorf("%s", b.String())
}

// strayLines describes up to maxNamed partitions, one per line.
func strayLines(strays []replica.Stray, file string) []string {
	var lines []string
	for _, s := range strays[:min(len(strays), maxNamed)] {
		lines = append(lines, fmt.Sprintf("%s, topic id %s, %d bytes: %s %s", s, s.TopicID, s.Bytes, file, s.Why))
	}
	if more := len(strays) - maxNamed; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	return lines
}

// wouldImport describes what an import into a node that has backend had would do.
func wouldImport(w io.Writer, cfg configs.Config, had string, img *metadata.Image) error {
	if had == cfg.Consensus.Backend {
		_, err := fmt.Fprintf(w, "node %d already uses %s and has this metadata, so nothing would be imported\n", cfg.Node.ID, had)
		return err
	}
	_, err := fmt.Fprintf(w, "would import into %s: %s\n", cfg.Consensus.Backend, backup.Inventory(img))
	return err
}
