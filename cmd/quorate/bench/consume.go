package bench

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/lab/benchload"
	"github.com/quorate/quorate/core/adminclient"
)

func newConsume() *cobra.Command {
	f := &runFlags{}
	partition, fetch := cli.ByteSize(1<<20), cli.ByteSize(50<<20)
	var offset string
	cmd := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Consume a topic as fast as possible",
		Long: `Consume a topic as fast as possible, and print what kafka-consumer-perf-test prints.
Without --records and --duration it reads the records that exist when it starts. It uses
no consumer group: the partitions are distributed over the connections.`,
		Example: `  quorate bench consume load
  quorate bench consume load --from end -d 30s --warmup 5s --connections 3`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(); err != nil {
				return err
			}
			if err := cli.OneOf("from", offset, "start", "end"); err != nil {
				return err
			}
			if offset == "end" && f.duration == 0 && f.records == 0 {
				return cli.Usagef("specify when to stop: --duration 30s, or --records 1000000")
			}
			if err := f.conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error {
				_, err := adminclient.LookupTopics(ctx, adm, args[0])
				return err
			}); err != nil {
				return cli.Quietly(cmd.Context(), err)
			}
			r, err := benchload.Consume(cmd.Context(), benchload.ConsumeConfig{
				Topic: args[0], FromEnd: offset == "end", Records: f.records, Duration: f.duration, Warmup: f.warmup,
				Connections: f.connections, PartitionBytes: int32(partition), FetchBytes: int32(fetch),
				Timeout: f.conn.Timeout, ServerPIDs: f.pids, Client: f.conn.NewClient,
				Progress: f.tell(cmd.ErrOrStderr()), ProgressEvery: f.progress,
			})
			if err != nil {
				return f.failed(cmd.Context(), err)
			}
			return f.print(cmd, r, r.Lost)
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&offset, "from", "start", "`where` to start: start or end")
	cmd.Flags().Var(&partition, "partition-size", "maximum bytes per partition in a response")
	cmd.Flags().Var(&fetch, "fetch-size", "maximum size of a response")
	return cli.Keywords(cmd, "from")
}
