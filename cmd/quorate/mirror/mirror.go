// Package mirror implements `quorate mirror`.
package mirror

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
)

// NewCommand returns `quorate mirror`.
func NewCommand() *cobra.Command {
	conn := &kafka.Connection{}
	cmd := cli.Parent(&cobra.Command{
		Use:   "mirror",
		Short: "Copy topics from another cluster with the same offsets, and take them over",
		Long: `Copy topics from another cluster with the same offsets, and take them over.

The source may be Kafka or Quorate. Every broker's config file must name it, as
mirror/sources/NAME, and its mirror has that name. Nothing is written to the source.

With ACLs, status needs the Describe permission on the cluster, and the other commands Alter.`,
	}, newCreate(conn), newStatus(conn), newPause(conn), newResume(conn), newVerify(conn), newPromote(conn), newDelete(conn))
	conn.Register(cmd)
	return cmd
}
