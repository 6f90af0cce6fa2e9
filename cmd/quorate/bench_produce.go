package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/bench"
	"github.com/quorate/quorate/cmd/quorate/cli"
)

// benchProduceFlags are the flags of workloads that produce.
type benchProduceFlags struct {
	benchFlags
	partitions   int32
	replicas     int16
	topicConfigs []string
	record       byteSize
	rate         float64
	acks         string
	inFlight     int
	batch        byteSize
	request      byteSize
	compression  string
	keys         int64
	distribution string
}

func (f *benchProduceFlags) register(cmd *cobra.Command) {
	f.benchFlags.register(cmd)
	flags := cmd.Flags()
	flags.Int32VarP(&f.partitions, "partitions", "p", -1, "partitions of the topic, if the run creates it (default: the broker's)")
	flags.Int16VarP(&f.replicas, "replicas", "r", -1, "replicas of the topic, if the run creates it (default: the broker's)")
	flags.StringArrayVar(&f.topicConfigs, "config", nil, "a setting `NAME=VALUE` of the topic, if the run creates it")
	flags.Var(&f.record, "record-size", "size of a record's value")
	flags.Float64Var(&f.rate, "rate", f.rate, "records per second (0: as many as the cluster accepts)")
	flags.StringVar(&f.acks, "acks", "all", "acknowledgement `level`: all for all in-sync replicas, 1 for the leader, 0 for none")
	flags.IntVar(&f.inFlight, "in-flight", 5, "requests in flight on each connection")
	flags.Var(&f.batch, "batch-size", "maximum size of a batch")
	flags.Var(&f.request, "request-size", "maximum size of a request")
	flags.StringVarP(&f.compression, "compression", "z", "none", "`codec`: none, gzip, snappy, lz4 or zstd")
	flags.Int64Var(&f.keys, "keys", 0, "number of different keys; the key's hash chooses the partition, as in Kafka (0: no keys, all partitions in turn)")
	flags.StringVar(&f.distribution, "key-distribution", bench.Uniform, "`distribution` of the keys: uniform, zipf or sequential")
	cli.Keywords(cmd, "acks", "compression", "key-distribution")
}

func (f *benchProduceFlags) check() error {
	if err := f.benchFlags.check(); err != nil {
		return err
	}
	if err := cli.OneOf("acks", f.acks, "all", "-1", "1", "0"); err != nil {
		return err
	}
	if err := cli.OneOf("compression", f.compression, "none", "gzip", "snappy", "lz4", "zstd"); err != nil {
		return err
	}
	if err := cli.OneOf("key-distribution", f.distribution, bench.Uniform, bench.Zipf, bench.Sequential); err != nil {
		return err
	}
	switch {
	case f.duration == 0 && f.records == 0:
		return cli.Usagef("specify when to stop: --duration 30s, or --records 1000000")
	case f.rate < 0 || f.rate > 100e6:
		return cli.Usagef("--rate is %g, which is not between 0 and 100 million records per second", f.rate)
	case f.inFlight < 1 || f.inFlight > 1000:
		return cli.Usagef("--in-flight is %d, which is not between 1 and 1000", f.inFlight)
	case f.keys < 0:
		return cli.Usagef("--keys is %d; it must not be negative", f.keys)
	case f.partitions == 0 || f.partitions < -1:
		return cli.Usagef("--partitions is %d; a topic has at least 1", f.partitions)
	}
	return nil
}

// config is the workload that the flags describe.
func (f *benchProduceFlags) config(cmd *cobra.Command, topic string) (bench.ProduceConfig, error) {
	configs, err := parseSettings("--config ", f.topicConfigs)
	if err != nil {
		return bench.ProduceConfig{}, err
	}
	return bench.ProduceConfig{
		Topic:       bench.Topic{Name: topic, Partitions: f.partitions, Replicas: f.replicas, Configs: configs},
		RecordBytes: int(f.record), Rate: f.rate, Records: f.records, Duration: f.duration, Warmup: f.warmup,
		Acks: map[string]int16{"all": -1, "-1": -1, "1": 1, "0": 0}[f.acks], Connections: f.connections, InFlight: f.inFlight,
		BatchBytes: int(f.batch), RequestBytes: int(f.request), Compression: f.compression,
		Keys: f.keys, KeyDistribution: f.distribution,
		Timeout: f.conn.timeout, ServerPIDs: f.pids, Client: f.client,
		Progress: f.tell(cmd.ErrOrStderr()), ProgressEvery: f.progress,
	}, nil
}

func newBenchProduce() *cobra.Command {
	f := &benchProduceFlags{record: 1 << 10, batch: 16 << 10, request: 1 << 20}
	cmd := &cobra.Command{
		Use:   "produce TOPIC",
		Short: "Produce as fast as the cluster accepts records, or at a fixed rate",
		Long: `Produce as fast as the cluster accepts records, or at a fixed rate, and print what
kafka-producer-perf-test prints. The topic is created if it does not exist.

Without --rate and --keys, one batch is prepared before the run and sent repeatedly to
all partitions in turn, so that the client uses little of the machine. The producer is
not idempotent: if a response is lost, the batch is sent again and may be stored twice.`,
		Example: `  quorate bench produce load -p 12 -d 30s --warmup 5s
  quorate bench produce load -p 12 -d 60s --rate 20000 --server-pid $(pgrep -d, -f 'quorate serve')`,
		Args: cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(); err != nil {
				return err
			}
			c, err := f.config(cmd, args[0])
			if err != nil {
				return err
			}
			if err := f.ping(cmd.Context()); err != nil {
				return cli.Quietly(cmd.Context(), err)
			}
			r, err := bench.Produce(cmd.Context(), c)
			if err != nil {
				return f.failed(cmd.Context(), err)
			}
			return f.print(cmd, r, r.Lost)
		},
	}
	f.register(cmd)
	return cmd
}

func newBenchEndToEnd() *cobra.Command {
	f := &benchProduceFlags{record: 1 << 10, batch: 16 << 10, request: 1 << 20, rate: 1000}
	cmd := &cobra.Command{
		Use:   "e2e TOPIC",
		Short: "Produce at a fixed rate, consume, and measure the end-to-end latency",
		Long: `Produce at a fixed rate and consume the same records. The end-to-end latency of a record
is the time from when it should have been sent until a consumer has it.`,
		Example: `  quorate bench e2e load -p 12 -d 30s --warmup 5s --rate 20000`,
		Args:    cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(); err != nil {
				return err
			}
			switch {
			case f.rate == 0:
				return cli.Usagef("e2e needs a --rate: without one, records queue in the client and the queue would be measured")
			case f.acks == "0":
				return cli.Usagef("e2e needs acknowledgements: --acks all or 1")
			case f.record < bench.MinEndToEndBytes:
				return cli.Usagef("--record-size is %d; e2e marks each record with %d bytes", f.record, bench.MinEndToEndBytes)
			}
			c, err := f.config(cmd, args[0])
			if err != nil {
				return err
			}
			if err := f.ping(cmd.Context()); err != nil {
				return cli.Quietly(cmd.Context(), err)
			}
			r, err := bench.EndToEnd(cmd.Context(), c)
			if err != nil {
				return f.failed(cmd.Context(), err)
			}
			return f.print(cmd, r, r.Lost+r.Missing)
		},
	}
	f.register(cmd)
	return cmd
}

func newBenchSink() *cobra.Command {
	var listen string
	cmd := &cobra.Command{
		Use:   "sink",
		Short: "Run a server that acknowledges records and discards them, to measure client and network",
		Example: `  quorate bench sink --listen 127.0.0.1:9093
  quorate bench produce load -b 127.0.0.1:9093 -p 12 -d 30s`,
		Args: cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			sink, err := bench.NewSink(listen)
			if err != nil {
				return &explainedError{listen + " cannot be bound: " + reason(err), err}
			}
			fmt.Fprintf(cmd.OutOrStdout(), "sink listening on %s\n", sink.Addr())
			return sink.Run(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:9093", "the `address` to listen on")
	return cmd
}
