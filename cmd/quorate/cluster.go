package main

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

func newCluster() *cobra.Command {
	return cli.Parent(&cobra.Command{Use: "cluster", Short: "Check and upgrade a cluster"}, newClusterHealth(), newClusterUpgrade())
}
