// Package config implements `quorate config`.
package config

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
)

// NewCommand returns `quorate config`.
func NewCommand() *cobra.Command {
	return cli.Parent(&cobra.Command{Use: "config", Short: "Check and explain config files"}, newValidate(), newExplain(), newPorts())
}
