package bench

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/lab/benchload"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

// produceFlags are the flags of workloads that produce.
type produceFlags struct {
	runFlags
	partitions   int32
	replicas     int16
	topicConfigs []string
	replication  string
	record       cli.ByteSize
	rate         float64
	acks         string
	inFlight     int
	batch        cli.ByteSize
	request      cli.ByteSize
	compression  string
	keys         int64
	distribution string
}

func (f *produceFlags) register(cmd *cobra.Command) {
	f.runFlags.register(cmd)
	flags := cmd.Flags()
	flags.Int32VarP(&f.partitions, "partitions", "p", -1, "partitions of the topic, if the run creates it (default: the broker's)")
	flags.Int16VarP(&f.replicas, "replicas", "r", -1, "replicas of the topic, if the run creates it (default: the broker's)")
	flags.StringArrayVar(&f.topicConfigs, "config", nil, "a setting `NAME=VALUE` of the topic, if the run creates it")
	flags.StringVar(&f.replication, "replication", "", "`mechanism` that replicates the topic: isr, or the name of a backend; the run waits until it does (Quorate only)")
	flags.Var(&f.record, "record-size", "size of a record's value")
	flags.Float64Var(&f.rate, "rate", f.rate, "records per second (0: as many as the cluster accepts)")
	flags.StringVar(&f.acks, "acks", "all", "acknowledgement `level`: all for all in-sync replicas, 1 for the leader, 0 for none")
	flags.IntVar(&f.inFlight, "in-flight", 5, "requests in flight on each connection")
	flags.Var(&f.batch, "batch-size", "maximum size of a batch")
	flags.Var(&f.request, "request-size", "maximum size of a request")
	flags.StringVarP(&f.compression, "compression", "z", "none", "`codec`: none, gzip, snappy, lz4 or zstd")
	flags.Int64Var(&f.keys, "keys", 0, "number of different keys; the key's hash chooses the partition, as in Kafka (0: no keys, all partitions in turn)")
	flags.StringVar(&f.distribution, "key-distribution", benchload.Uniform, "`distribution` of the keys: uniform, zipf or sequential")
	cli.Keywords(cmd, "acks", "compression", "key-distribution")
}

func (f *produceFlags) check() error {
	if err := f.runFlags.check(); err != nil {
		return err
	}
	if err := cli.OneOf("acks", f.acks, "all", "-1", "1", "0"); err != nil {
		return err
	}
	if err := cli.OneOf("compression", f.compression, "none", "gzip", "snappy", "lz4", "zstd"); err != nil {
		return err
	}
	if err := cli.OneOf("key-distribution", f.distribution, benchload.Uniform, benchload.Zipf, benchload.Sequential); err != nil {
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
func (f *produceFlags) config(cmd *cobra.Command, topic string) (benchload.ProduceConfig, error) {
	configs, err := kafka.ParseSettings("--config ", f.topicConfigs)
	if err != nil {
		return benchload.ProduceConfig{}, err
	}
	mechanism, err := f.mechanism(configs)
	if err != nil {
		return benchload.ProduceConfig{}, err
	}
	return benchload.ProduceConfig{
		Topic:       benchload.Topic{Name: topic, Partitions: f.partitions, Replicas: f.replicas, Configs: configs, Replication: mechanism},
		RecordBytes: int(f.record), Rate: f.rate, Records: f.records, Duration: f.duration, Warmup: f.warmup,
		Acks: map[string]int16{"all": -1, "-1": -1, "1": 1, "0": 0}[f.acks], Connections: f.connections, InFlight: f.inFlight,
		BatchBytes: int(f.batch), RequestBytes: int(f.request), Compression: f.compression,
		Keys: f.keys, KeyDistribution: f.distribution,
		Timeout: f.conn.Timeout, ServerPIDs: f.pids, Client: f.conn.NewClient,
		Progress: f.tell(cmd.ErrOrStderr()), ProgressEvery: f.progress,
	}, nil
}

// mechanism returns the replication that --replication or --config asks for, or "".
func (f *produceFlags) mechanism(configs map[string]*string) (string, error) {
	mechanism := cli.Keyword(f.replication)
	setting := configs[verifiableload.ReplicationSetting]
	if setting == nil {
		return mechanism, nil
	}
	if mechanism != "" && mechanism != cli.Keyword(*setting) {
		return "", cli.Usagef("--replication %s contradicts --config %s=%s; omit one of them", mechanism, verifiableload.ReplicationSetting, *setting)
	}
	return cli.Keyword(*setting), nil
}

func newProduce() *cobra.Command {
	f := &produceFlags{record: 1 << 10, batch: 16 << 10, request: 1 << 20}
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
			r, err := benchload.Produce(cmd.Context(), c)
			if err != nil {
				return f.failed(cmd.Context(), err)
			}
			return f.print(cmd, r, r.Lost)
		},
	}
	f.register(cmd)
	return cmd
}
