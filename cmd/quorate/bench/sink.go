package bench

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/lab/benchload"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/parse"
)

func newSink() *cobra.Command {
	var listen string
	cmd := &cobra.Command{
		Use:   "sink",
		Short: "Run a server that acknowledges records and discards them, to measure client and network",
		Example: `  quorate bench sink --listen 127.0.0.1:9093
  quorate bench produce load -b 127.0.0.1:9093 -p 12 -d 30s`,
		Args: cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			at, err := parse.Bind(listen)
			if err != nil {
				return cli.Usagef("--listen %w", err)
			}
			sink, err := benchload.NewSink(at.String())
			if err != nil {
				return clienterror.New(listen+" cannot be bound: "+clienterror.Reason(err), err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "sink listening on %s\n", sink.Addr())
			return sink.Run(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:9093", "the `address` to listen on")
	return cmd
}
