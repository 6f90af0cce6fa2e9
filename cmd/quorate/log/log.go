// Package log implements `quorate log`.
package log

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
)

// NewCommand returns `quorate log`.
func NewCommand() *cobra.Command {
	return cli.Parent(&cobra.Command{Use: "log", Short: "Read a node's files, offline"}, newDump())
}
