package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/node"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/datadir"
	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/core/replica"
)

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

// wouldImport describes what an import would do.
func wouldImport(w io.Writer, cfg configs.Config, img *metadata.Image) error {
	has, err := datadir.CheckImport(cfg.Node.DataDir, node.Identity(cfg))
	if err != nil {
		return cli.Exit(consensus.ExitConfig, err)
	}
	if has == cfg.Consensus.Backend {
		_, err = fmt.Fprintf(w, "node %d already uses %s, so nothing would be imported; to move it, set consensus/backend to another backend\n", cfg.Node.ID, has)
		return err
	}
	_, err = fmt.Fprintf(w, "would import into %s: %s\n", cfg.Consensus.Backend, inventory(img))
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
