package reassignment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/sleep"
)

// retryPause is the pause before a failed request is repeated.
const retryPause = 200 * time.Millisecond

// cluster sends a run's requests. They go to the controller's broker, which has applied every acknowledged change.
type cluster struct {
	client     *kgo.Client
	timeout    time.Duration // for one request, with its retries
	controller int32         // -1 if it has to be looked up
}

func dial(ctx context.Context, conn *kafka.Connection) (*cluster, error) {
	client, err := conn.NewClient()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, conn.Timeout)
	defer cancel()
	if err := conn.Ping(ctx, client); err != nil {
		client.Close()
		return nil, conn.Unreachable(err)
	}
	return &cluster{client: client, timeout: conn.Timeout, controller: -1}, nil
}

// ask calls f, which must be idempotent, until it succeeds, is refused, or the timeout ends. A run outlasts restarts of
// brokers and changes of the controller.
func (c *cluster) ask(ctx context.Context, what string, f func(ctx context.Context, controller kmsg.Requestor) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	for lookup := firstLookup; ; lookup += retryPause {
		var err error
		if c.controller < 0 {
			c.controller, err = c.findController(ctx, lookup)
		}
		if err == nil {
			err = f(ctx, c.client.Broker(int(c.controller)))
		}
		if err == nil {
			return nil
		}
		c.controller = -1
		if isRefusal(err) || !sleep.For(ctx, retryPause) {
			return clienterror.Of(what, err)
		}
	}
}

// refused is an error that names its own remedy.
type refused struct{ error }

// isRefusal reports whether repeating the request would not help.
func isRefusal(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	return (ok && !code.Retriable) || errors.Is(err, logletstatus.ErrHiddenTopics) || errors.As(err, new(refused))
}

// status reads the brokers, the throttle and the reassignments.
func (c *cluster) status(ctx context.Context) (*status, error) {
	s := &status{}
	return s, c.ask(ctx, "read the cluster", func(ctx context.Context, controller kmsg.Requestor) (err error) {
		if s.brokers, err = c.readBrokers(ctx, controller); err != nil {
			return err
		}
		if s.rate, err = readRate(ctx, controller); err != nil {
			return err
		}
		s.moving, err = readReassignments(ctx, controller)
		return err
	})
}

func (c *cluster) readBrokers(ctx context.Context, controller kmsg.Requestor) ([]adminclient.Broker, error) {
	brokers, id, err := adminclient.RegisteredBrokers(ctx, controller)
	if err != nil {
		return nil, err
	}
	if id != c.controller {
		return nil, fmt.Errorf("broker %d is no longer the controller", c.controller)
	}
	return brokers, adminclient.ReadCordons(ctx, controller, brokers)
}

func readReassignments(ctx context.Context, broker kmsg.Requestor) (map[key]reassignment, error) {
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	moving := map[key]reassignment{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			moving[key{t.Topic, p.Partition}] = reassignment{from: without(p.Replicas, p.AddingReplicas), to: without(p.Replicas, p.RemovingReplicas)}
		}
	}
	return moving, clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
}

// snapshot reads the whole cluster. It reads the reassignments first: one that ends meanwhile is still seen at its
// target, and one that begins meanwhile is noticed before its partition is moved.
func (c *cluster) snapshot(ctx context.Context) (*snapshot, error) {
	s, err := c.status(ctx)
	if err != nil {
		return nil, err
	}
	partitions, err := c.partitions(ctx, nil)
	return &snapshot{*s, partitions}, err
}

// afterElections is like snapshot, but first gives the partitions of these brokers a moment to elect a leader. A backend
// may elect one after the broker is fenced, and a plan leaves out partitions that have none.
func (c *cluster) afterElections(ctx context.Context, brokers []int32) (*snapshot, error) {
	for deadline := time.Now().Add(c.patience()); ; {
		s, err := c.snapshot(ctx)
		if err != nil || !s.mayElect(brokers) || time.Now().After(deadline) {
			return s, err
		}
		if err := sleep.OrError(ctx, retryPause); err != nil {
			return nil, err
		}
	}
}

// factors reads the replication factors that the controller's settings fix. The others follow the cluster's size.
func (c *cluster) factors(ctx context.Context) (map[string]int, error) {
	factors := map[string]int{}
	return factors, c.ask(ctx, "read the settings", func(ctx context.Context, controller kmsg.Requestor) error {
		described, err := kafka.DescribeSettings(ctx, controller, kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(c.controller)))
		for _, name := range []string{settings.DefaultFactor, settings.OffsetsFactor, settings.TransactionsFactor} {
			if setting := described[name]; err == nil && setting.Value != nil && setting.Source != kmsg.ConfigSourceDefaultConfig {
				factors[name], err = strconv.Atoi(*setting.Value)
			}
		}
		return err
	})
}

// partitions reads the partitions of those of the topics that exist, or of all topics for nil.
func (c *cluster) partitions(ctx context.Context, topics []string) (partitions map[key]partition, err error) {
	err = c.ask(ctx, "read the topics", func(ctx context.Context, controller kmsg.Requestor) error {
		partitions, err = readPartitions(ctx, controller, topics)
		return err
	})
	return partitions, err
}

func readPartitions(ctx context.Context, broker kmsg.Requestor, topics []string) (map[key]partition, error) {
	req := kmsg.NewPtrMetadataRequest()
	if topics != nil {
		req.Topics = []kmsg.MetadataRequestTopic{}
	}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	logletstatus.Request(req)
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	report, err := logletstatus.Read(resp)
	if err != nil {
		return nil, err
	}
	partitions := map[key]partition{}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil, err
		}
		for _, p := range t.Partitions {
			consensus := report.Topics[*t.Topic].Mechanism() != logletstatus.InSyncReplicas
			partitions[key{*t.Topic, p.Partition}] = partition{p.Leader, p.LeaderEpoch, p.Replicas, p.ISR, consensus}
		}
	}
	return partitions, nil
}

// sizes asks brokers for the bytes of their replicas of these partitions. The result lacks the brokers that fail.
func (c *cluster) sizes(ctx context.Context, wanted map[int32][]key) (map[int32]map[key]int64, error) {
	var (
		asked sync.WaitGroup
		mu    sync.Mutex
		first error
	)
	sizes := map[int32]map[key]int64{}
	for id, keys := range wanted {
		asked.Go(func() {
			own, err := readSizes(ctx, c.client.Broker(int(id)), keys)
			mu.Lock()
			defer mu.Unlock()
			sizes[id] = own
			if err != nil {
				first = cmp.Or(first, clienterror.Of(fmt.Sprint("broker ", id), err))
			}
		})
	}
	asked.Wait()
	return sizes, first
}

func readSizes(ctx context.Context, broker kmsg.Requestor, keys []key) (map[key]int64, error) {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	for topic, numbers := range byTopic(keys) {
		req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: numbers})
	}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	sizes := map[key]int64{}
	for _, dir := range resp.Dirs {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				sizes[key{t.Topic, p.Partition}] = p.Size
			}
		}
	}
	return sizes, kerr.ErrorForCode(resp.ErrorCode)
}

// seenEverywhere waits until every live broker shows the cordons, the throttle and these topics as s does.
func (c *cluster) seenEverywhere(ctx context.Context, w io.Writer, s *snapshot, topics []string) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return kafka.SeenEverywhere(ctx, c.client, w, func(ctx context.Context, id int32) bool {
		broker, brokers := c.client.Broker(int(id)), slices.Clone(s.brokers)
		if rate, err := readRate(ctx, broker); err != nil || rate != s.rate {
			return false
		}
		if adminclient.ReadCordons(ctx, broker, brokers) != nil || !slices.Equal(brokers, s.brokers) {
			return false
		}
		partitions, err := readPartitions(ctx, broker, append([]string{}, topics...))
		for k, p := range partitions {
			if want, ok := s.partitions[k]; ok && (p.epoch < want.epoch || !slices.Equal(p.replicas, want.replicas)) {
				return false
			}
		}
		return err == nil
	})
}
