package consume

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/parse"
)

// checkOffset refuses an --offset that may be meant as a time. It asks the cluster only about such a number.
func (f *consumeFlags) checkOffset(ctx context.Context, topics []string, at position) error {
	if mayBeTime := !at.fromEnd && parse.IsAmbiguous(parse.CheckOffset(at.n, 0, time.Now())); !mayBeTime {
		return nil
	}
	return f.conn.Admin(ctx, func(ctx context.Context, adm *kadm.Client) error {
		return kafka.UntilAvailable(ctx, func() error { return f.compareWithEnds(ctx, adm, topics, at.n) })
	})
}

func (f *consumeFlags) compareWithEnds(ctx context.Context, adm *kadm.Client, topics []string, offset int64) error {
	details, err := adminclient.LookupTopics(ctx, adm, topics...)
	if err != nil {
		return err
	}
	partitions, err := adminclient.SelectPartitions(details, f.partitions)
	if err != nil {
		return err
	}
	ranges, err := adminclient.ListRanges(ctx, adm, topics)
	if err != nil {
		return err
	}
	end, err := ranges.HighestEnd(partitions)
	if err != nil {
		return err
	}
	if err := parse.CheckOffset(offset, end, time.Now()); err != nil {
		return fmt.Errorf("--offset %w; a time goes to quorate group reset --to, because --offset takes none", err)
	}
	return nil
}
