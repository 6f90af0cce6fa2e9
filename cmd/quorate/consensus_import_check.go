package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/quorate/node"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/core/datadir"
	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/core/replica"
)

// checkImport makes the checks that an import and its dry run share, and returns the node's present
// backend. On the same backend, only an import that this node has already finished may be repeated:
// the other nodes may need its vote to finish theirs.
func (o *offline) checkImport(ctx context.Context, cfg configs.Config, file string, img *metadata.Image) (had string, err error) {
	if had, err = datadir.CheckImport(cfg.Node.DataDir, node.Identity(cfg)); err != nil {
		return "", err
	}
	if had == cfg.Consensus.Backend {
		own, err := o.readOwnLog(ctx, cfg, slog.New(slog.DiscardHandler))
		if !errors.Is(err, errNeedsPeers) && (err != nil || !own.image.SameIgnoringRaised(img)) {
			return "", sameBackendError(cfg)
		}
	}
	return had, refuseStrays(cfg, file, img)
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
	fmt.Fprintf(&b, "with %s node %d would remove, or set aside, the records of %s on its disk when it starts:\n", file, cfg.Node.ID, plural(len(strays), "partition"))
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
	_, err := fmt.Fprintf(w, "would import into %s: %s\n", cfg.Consensus.Backend, inventory(img))
	return err
}

// strayNames returns the sorted partition names for a recovery report.
func strayNames(strays []replica.Stray) []string {
	names := []string{}
	for _, s := range strays {
		names = append(names, s.String())
	}
	slices.Sort(names)
	return names
}
