package txn

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// hangingFlags select transactions that are open in a partition but unknown to every coordinator.
type hangingFlags struct {
	on        bool
	olderThan time.Duration
}

func (f *hangingFlags) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.on, "hanging", false, "transactions that are open in a partition and unknown to every coordinator")
	cli.DurationVar(cmd.Flags(), &f.olderThan, "older-than", 15*time.Minute, "with --hanging: the minimum time since the last record; transaction.max.timeout.ms or more")
}

// find returns the hanging transactions. Transactions open for less than olderThan may be about to end.
func (f *hangingFlags) find(ctx context.Context, adm *kadm.Client) ([]kadm.DescribedProducer, error) {
	producers, err := adm.DescribeProducers(ctx, nil)
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	known, err := adm.ListTransactions(ctx, nil, adminclient.OpenTransactionStates())
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	ids := map[int64]string{}
	for _, x := range known {
		ids[x.ProducerID] = x.TxnID
	}
	var found []kadm.DescribedProducer
	for _, p := range producers.SortedProducers() {
		if p.CurrentTxnStartOffset < 0 || time.Since(time.UnixMilli(p.LastTimestamp)) < f.olderThan {
			continue
		}
		id, ok := ids[p.ProducerID]
		if ok {
			x, err := describeTxn(ctx, adm, id)
			if err != nil {
				return nil, err
			}
			if _, ok = x.Topics[p.Topic][p.Partition]; ok {
				continue
			}
		}
		found = append(found, p)
	}
	return found, nil
}

type hangingRow struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Producer  int64     `json:"producer_id"`
	Epoch     int16     `json:"producer_epoch"`
	Start     int64     `json:"start_offset"`
	Last      time.Time `json:"last_record"`
}

func printHanging(cmd *cobra.Command, out *output.Flag, found []kadm.DescribedProducer) error {
	list, rows := []hangingRow{}, [][]any{}
	for _, p := range found {
		row := hangingRow{p.Topic, p.Partition, p.ProducerID, p.ProducerEpoch, p.CurrentTxnStartOffset, time.UnixMilli(p.LastTimestamp).UTC()}
		list = append(list, row)
		rows = append(rows, []any{row.Topic, row.Partition, row.Producer, row.Epoch, row.Start, output.If(p.LastTimestamp >= 0, row.Last.Format(time.RFC3339))})
	}
	return out.Print(cmd.OutOrStdout(), list, []string{"topic", "partition", "producer id", "epoch", "start offset", "last record"}, rows)
}

// abortHanging writes the markers that no coordinator will.
func abortHanging(ctx context.Context, cmd *cobra.Command, adm *kadm.Client, f *hangingFlags) error {
	found, err := f.find(ctx, adm)
	if err != nil {
		return err
	}
	for _, p := range found {
		var set kadm.TopicsSet
		set.Add(p.Topic, p.Partition)
		written, err := adm.WriteTxnMarkers(ctx, kadm.TxnMarkers{
			ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, CoordinatorEpoch: max(0, p.CoordinatorEpoch), Topics: set,
		})
		if err == nil {
			written.EachPartition(func(r kadm.TxnMarkersPartitionResponse) { err = r.Err })
		}
		if err != nil {
			return fmt.Errorf("abort the transaction of producer %d in %s-%d: %w", p.ProducerID, p.Topic, p.Partition, clienterror.Explain(err, ""))
		}
		if _, err := fmt.Fprintf(cmd.OutOrStdout(), "aborted the transaction of producer %d in %s-%d\n", p.ProducerID, p.Topic, p.Partition); err != nil {
			return err
		}
	}
	return nil
}
