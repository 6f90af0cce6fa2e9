// Package produce implements `quorate produce`.
package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/humanize"
)

type produceFlags struct {
	conn         kafka.Connection
	keyDelimiter string
	key          string
	partition    int32
	acks         string
	compression  string
	quiet        bool
}

// NewCommand returns `quorate produce`.
func NewCommand() *cobra.Command {
	f := &produceFlags{}
	cmd := &cobra.Command{
		Use:   "produce TOPIC [VALUE...]",
		Short: "Produce records: the arguments, or the lines of standard input",
		Long: `Produce records: the arguments, or the lines of standard input.

A record's key chooses its partition. Records without a key go to the partitions in turn,
100 at a time. The delimiter understands \t, \n, \r, \\ and \xNN, as consume's format does.
A line that lacks it becomes a record without a key, and is reported.

Input that begins with a byte order mark is converted to UTF-8. Other bytes are not changed.
A record may be as large as the topic's max.message.bytes allows.`,
		Example: `  quorate produce orders hello
  printf 'k1:v1\nk2:v2\n' | quorate produce orders -K :`,
		Args: cli.Arguments(1, -1),
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args[0], args[1:]) },
	}
	f.conn.Register(cmd)
	cmd.Flags().StringVarP(&f.keyDelimiter, "key-delimiter", "K", "", "separator between a record's key and its value")
	cmd.Flags().StringVarP(&f.key, "key", "k", "", "the key of every record")
	cmd.Flags().Int32VarP(&f.partition, "partition", "p", -1, "the partition `N` (-1: by key, or distributed)")
	cmd.Flags().StringVar(&f.acks, "acks", "all", "acknowledgement `level`: all for all in-sync replicas, 1 for the leader, 0 for none")
	cmd.Flags().StringVarP(&f.compression, "compression", "z", "none", "`codec`: none, gzip, snappy, lz4 or zstd")
	cmd.Flags().BoolVarP(&f.quiet, "quiet", "q", false, "do not print the number of records")
	return cli.Keywords(cmd, "acks", "compression")
}

func (f *produceFlags) run(cmd *cobra.Command, topic string, values []string) error {
	if err := cli.MutuallyExclusive(cmd, "key", "key-delimiter"); err != nil {
		return err
	}
	opts, err := f.options(topic)
	if err != nil {
		return err
	}
	if err := f.conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error {
		return f.checkPartition(ctx, adm, topic)
	}); err != nil {
		return cli.Quietly(cmd.Context(), err)
	}
	client, refusals, err := f.conn.NewProducer(opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	input := valuesOf(values)
	if len(values) == 0 {
		input = linesOf(cmd.InOrStdin(), maxLine)
	}
	// The client's own delivery timeout comes first, because its errors name the cause.
	s := &sender{client: client, timeout: 2 * f.conn.Timeout, budget: roundBytes}
	if f.acks == "0" { // the broker would refuse a batch without saying so
		s.limit = f.topicLimit(cmd.Context(), topic)
		s.budget, s.compressed = min(s.budget, cmp.Or(s.limit, s.budget)), f.compression != "none"
	}
	parser := &recordParser{key: f.key, delimiter: unescape(f.keyDelimiter), partition: max(f.partition, 0)}
	if err := produce(cmd.Context(), s, parser, input); err != nil {
		err = f.explain(cmd.Context(), topic, refusals.WithReason(err))
		return cli.Quietly(cmd.Context(), fmt.Errorf("produce to %s: %w; %s acknowledged before that", cli.Printable(topic), err, humanize.Plural(s.acked, "record")))
	}
	if parser.undelimited > 0 {
		cli.Warnf(cmd, "%s produced without a key, because the delimiter %q is missing", humanize.Was(parser.undelimited, "record"), parser.delimiter)
	}
	if !f.quiet {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s produced to %s\n", humanize.Plural(s.acked, "record"), cli.Printable(topic))
	}
	return cli.Quietly(cmd.Context(), cmd.Context().Err())
}

func (f *produceFlags) options(topic string) ([]kgo.Opt, error) {
	if err := cli.OneOf("acks", f.acks, "all", "-1", "1", "0"); err != nil {
		return nil, err
	}
	if err := cli.OneOf("compression", f.compression, "none", "gzip", "snappy", "lz4", "zstd"); err != nil {
		return nil, err
	}
	codec := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[f.compression]
	opts := append(senderOptions(),
		kgo.DefaultProduceTopic(topic), kgo.AllowAutoTopicCreation(), kgo.RecordPartitioner(spreading{}),
		kgo.RecordDeliveryTimeout(f.conn.Timeout), kgo.ProducerBatchCompression(codec),
	)
	switch f.acks {
	case "1":
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	case "0":
		opts = append(opts, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
	}
	if f.partition >= 0 {
		opts = append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	return opts, nil
}

// checkPartition fails if the topic exists but does not have the partition.
func (f *produceFlags) checkPartition(ctx context.Context, adm *kadm.Client, topic string) error {
	if f.partition < 0 {
		return nil
	}
	details, err := adm.ListTopicsWithInternal(ctx, topic)
	if err != nil {
		return clienterror.Explain(err, "")
	}
	if t := details[topic]; t.Err == nil && int(f.partition) >= len(t.Partitions) {
		return adminclient.NoSuchPartition(topic, f.partition, len(t.Partitions))
	}
	return nil
}

// topicLimit returns the topic's max.message.bytes, or 0 if it cannot be read.
func (f *produceFlags) topicLimit(ctx context.Context, topic string) (limit int) {
	_ = f.conn.WithClient(ctx, func(ctx context.Context, client *kgo.Client) error { // producers need not be allowed to read it
		described, err := kafka.DescribeSettings(ctx, client, kmsg.ConfigResourceTypeTopic, topic)
		if value := described["max.message.bytes"].Value; err == nil && value != nil {
			limit, err = strconv.Atoi(*value)
		}
		return err
	})
	return limit
}

// explain says which limit or disk refused a record.
func (f *produceFlags) explain(ctx context.Context, topic string, err error) error {
	record, ok := errors.AsType[*recordError](err)
	if ok && (errors.Is(err, kerr.NotEnoughReplicas) || errors.Is(err, kgo.ErrRecordTimeout)) {
		if reason := f.askRefusal(ctx, topic, record.partition); reason != "" {
			return clienterror.Explain(kerr.NotEnoughReplicas, reason)
		}
	}
	switch {
	case ok && isTooLarge(err):
		limit := "the topic's max.message.bytes"
		if n := f.topicLimit(ctx, topic); n > 0 {
			limit += fmt.Sprintf(" (%d)", n)
		}
		if f.compression != "none" {
			limit += " or max.decompressed.message.bytes"
		}
		return clienterror.Explain(err, fmt.Sprintf("a record of %d bytes, with its batch header, is larger than %s; quorate topic alter raises it", record.bytes, limit))
	case ok && record.bytes > roundBytes && errors.Is(err, kgo.ErrRecordTimeout):
		return clienterror.New(fmt.Sprintf("a record of %d bytes got no answer; is it larger than the broker's socket.request.max.bytes?", record.bytes), err)
	}
	return clienterror.Explain(err, "")
}

// produce sends the input, and stops at the first record that is not acknowledged. An interrupt is not an error; the
// input read so far is sent.
func produce(ctx context.Context, s *sender, parser *recordParser, input source) error {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	records := make(chan *kgo.Record)
	var readErr error
	go func() {
		defer close(records)
		readErr = input(reading, func(value string) { records <- parser.record(value) })
	}()
	err := s.run(context.WithoutCancel(ctx), records)
	stop()
	for range records { // releases the reader after a failure
	}
	return cmp.Or(err, readErr)
}
