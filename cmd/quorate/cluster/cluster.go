// Package cluster implements `quorate cluster`.
package cluster

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
)

// NewCommand returns `quorate cluster`.
func NewCommand() *cobra.Command {
	return cli.Parent(&cobra.Command{Use: "cluster", Short: "Check, rebalance and upgrade a cluster"}, newHealth(), newRebalance(), newScrub(), newSkipDamage(), newUpgrade())
}
