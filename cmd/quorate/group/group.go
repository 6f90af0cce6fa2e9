// Package group implements `quorate group`.
package group

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
)

// NewCommand returns `quorate group`.
func NewCommand() *cobra.Command {
	conn := &kafka.Connection{}
	cmd := cli.Parent(&cobra.Command{Use: "group", Short: "List, describe, change, reset and delete consumer groups and share groups"},
		newList(conn), newDescribe(conn), newSettings(conn), newAlter(conn), newReset(conn), newDelete(conn))
	conn.Register(cmd)
	return cmd
}
