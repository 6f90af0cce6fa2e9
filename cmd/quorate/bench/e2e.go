package bench

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/lab/benchload"
)

func newEndToEnd() *cobra.Command {
	f := &produceFlags{record: 1 << 10, batch: 16 << 10, request: 1 << 20, rate: 1000}
	cmd := &cobra.Command{
		Use:   "e2e TOPIC",
		Short: "Produce at a fixed rate, consume, and measure the end-to-end latency",
		Long: `Produce at a fixed rate and consume the same records. The end-to-end latency of a record
is the time from when it should have been sent until a consumer has it.`,
		Example: `  quorate bench e2e load -p 12 -d 30s --warmup 5s --rate 20000
  quorate bench e2e raft-load -p 12 -d 10s --replication etcd-raft`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(); err != nil {
				return err
			}
			switch {
			case f.rate == 0:
				return cli.Usagef("e2e needs a --rate: without one, records queue in the client and the queue would be measured")
			case f.acks == "0":
				return cli.Usagef("e2e needs acknowledgements: --acks all or 1")
			case f.record < benchload.MinEndToEndBytes:
				return cli.Usagef("--record-size is %d; e2e marks each record with %d bytes", f.record, benchload.MinEndToEndBytes)
			}
			c, err := f.config(cmd, args[0])
			if err != nil {
				return err
			}
			if err := f.ping(cmd.Context()); err != nil {
				return cli.Quietly(cmd.Context(), err)
			}
			r, err := benchload.EndToEnd(cmd.Context(), c)
			if err != nil {
				return f.failed(cmd.Context(), err)
			}
			return f.print(cmd, r, r.Lost+r.Missing)
		},
	}
	f.register(cmd)
	return cmd
}
