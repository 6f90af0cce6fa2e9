package aside

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// scanLimits let a scan read a partition of any size.
var scanLimits = records.Limits{Bytes: math.MaxInt64, Time: 365 * 24 * time.Hour}

// target is the partition that records are produced to.
type target struct {
	conn      *kafka.Connection
	topic     string
	partition int32
}

// config returns the topic's settings. provisional holds those that it inherits from a default that is not agreed, with the
// values that apply meanwhile. For these, config has the safest known proposal.
func (t target) config(ctx context.Context) (config metadata.TopicConfig, provisional map[string]string, _ error) {
	values, provisional := map[string]string{}, map[string]string{}
	err := t.conn.WithClient(ctx, func(ctx context.Context, client *kgo.Client) error {
		described, err := kafka.DescribeSettings(ctx, client, kmsg.ConfigResourceTypeTopic, t.topic)
		for name, s := range described {
			if s.Value == nil {
				continue
			}
			values[name] = *s.Value
			if expected, marked := protocol.Provisional(&s); marked {
				values[name], provisional[name] = expected, *s.Value
			}
		}
		return err
	})
	return config.With(values), provisional, err
}

// now returns the time by which to judge an age: the later of the cluster's time and this machine's.
func (t target) now(ctx context.Context) (time.Time, error) {
	leader, err := t.leader(ctx)
	if err != nil {
		return time.Time{}, err
	}
	client, err := t.conn.NewClient(kgo.SeedBrokers(leader))
	if err != nil {
		return time.Time{}, err
	}
	defer client.Close()
	return laterTime(ctx, client.SeedBrokers()[0])
}

// laterTime returns the later of a broker's cluster time and this machine's. The latter stands alone if the broker is
// Kafka's, or if the client may not describe the cluster.
func laterTime(ctx context.Context, broker kmsg.Requestor) (time.Time, error) {
	view, err := diagnosis.Describe.Do(ctx, broker, struct{}{})
	if err != nil && !errors.Is(err, adminrpc.ErrUnsupported) && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return time.Time{}, err
	}
	if own := time.Now(); own.After(view.Time) {
		return own, nil
	}
	return view.Time, nil
}

// leader returns the address of the partition's leader.
func (t target) leader(ctx context.Context) (address string, _ error) {
	err := t.conn.Admin(ctx, func(ctx context.Context, adm *kadm.Client) error {
		return kafka.UntilAvailable(ctx, func() error {
			layout, err := adm.Metadata(ctx, t.topic)
			if err != nil {
				return clienterror.Explain(err, "")
			}
			p, exists := layout.Topics[t.topic].Partitions[t.partition]
			for _, b := range layout.Brokers {
				if exists && b.NodeID == p.Leader {
					address = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
					return nil
				}
			}
			return clienterror.New(fmt.Sprintf("%s-%d has no leader", t.topic, t.partition), kerr.LeaderNotAvailable)
		})
	})
	return address, err
}

// scan calls visit for the partition's records, except aborted ones. complete reports that every offset from 0 on has a
// record, so that none can have been removed.
func (t target) scan(ctx context.Context, visit func(*records.Record)) (complete bool, _ error) {
	leader, err := t.leader(ctx)
	if err != nil {
		return false, err
	}
	// A reader asks the first seed for the metadata, and that of --bootstrap may be down.
	client, err := t.conn.NewClient(kgo.SeedBrokers(leader), kgo.BrokerMaxReadBytes(kafka.MaxWireBytes))
	if err != nil {
		return false, err
	}
	defer client.Close()
	reader, err := records.Open(ctx, client, records.NewDecoder(), records.NewBudget(scanLimits), records.Scope{Topic: t.topic, First: t.partition, Count: 1})
	if err != nil {
		return false, err
	}
	var count int64
	_, err = reader.Scan(ctx, records.Range{}).Run(ctx, func(r *records.Record) bool {
		if count++; r.Kind != records.Aborted {
			visit(r)
		}
		return true
	})
	if notes := reader.Notes(); err == nil && len(notes) > 0 {
		err = errors.New(strings.Join(notes, "; "))
	}
	return count == reader.Partitions[0].End, err
}
