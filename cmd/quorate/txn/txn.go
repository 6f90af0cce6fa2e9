// Package txn implements `quorate txn`.
package txn

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
)

// NewCommand returns `quorate txn`.
func NewCommand() *cobra.Command {
	conn := &kafka.Connection{}
	cmd := cli.Parent(&cobra.Command{Use: "txn", Short: "List, describe and abort transactions"},
		newList(conn), newDescribe(conn), newAbort(conn))
	conn.Register(cmd)
	return cmd
}
