// Package broker implements `quorate broker`.
package broker

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/kafka"
)

// NewCommand returns `quorate broker`.
func NewCommand() *cobra.Command {
	conn := &kafka.Connection{}
	cmd := cli.Parent(&cobra.Command{Use: "broker", Short: "List brokers, change their settings, and unregister those that are permanently gone"},
		newList(conn), newConfig(conn), newUnregister(conn))
	conn.Register(cmd)
	return cmd
}
