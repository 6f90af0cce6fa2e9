// Package broker implements `quorate broker`.
package broker

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
)

// NewCommand returns `quorate broker`.
func NewCommand() *cobra.Command {
	conn := &kafka.Connection{}
	cmd := cli.Parent(&cobra.Command{Use: "broker", Short: "List, configure, drain and unregister brokers"},
		newList(conn), newConfig(conn), newDrain(conn), newUnregister(conn))
	conn.Register(cmd)
	return cmd
}

func parseID(arg string) (int32, error) {
	id, err := strconv.ParseInt(arg, 10, 32)
	if err != nil || id < 0 {
		return 0, cli.Usagef("%q is not a broker id", arg)
	}
	return int32(id), nil
}
