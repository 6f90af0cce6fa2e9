package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// operator creates topics, moves replicas, and inspects the cluster at the end.
type operator struct{ *client }

// createTopics creates the topic and the group's offsets topic, with a replica on every broker.
func (o operator) createTopics(ctx context.Context) error {
	for _, m := range o.machines { // a broker answers only once it has been admitted
		if _, err := call[*kmsg.MetadataResponse](ctx, o.client, int32(m.host), 9, kmsg.NewPtrMetadataRequest()); err != nil {
			return err
		}
	}
	if _, err := o.findCoordinator(ctx); err != nil {
		return err
	}
	resp, err := call[*kmsg.CreateTopicsResponse](ctx, o.client, o.anyBroker(), 7, &kmsg.CreateTopicsRequest{
		TimeoutMillis: 2000,
		Topics: []kmsg.CreateTopicsRequestTopic{{
			Topic: topic, NumPartitions: partitions, ReplicationFactor: brokers,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "internal.segment.bytes", Value: &o.plan.segmentBytes}},
		}},
	})
	if err != nil {
		return err
	}
	o.topicID = resp.Topics[0].TopicID
	return errorOf(resp.Topics[0].ErrorCode)
}

// shuffle moves a partition to two or three random brokers.
func (o operator) shuffle(ctx context.Context) error {
	return o.reassign(ctx, o.rand.Int32N(partitions), oneOf(o.rand, brokers-1, brokers))
}

func (o operator) reassign(ctx context.Context, p int32, replicas int) error {
	target := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: p}
	for _, i := range o.rand.Perm(brokers)[:replicas] {
		target.Replicas = append(target.Replicas, int32(i+1))
	}
	o.trace.add(o.name, p, "reassigns partition %d to %v", p, target.Replicas)
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = 1000
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{target}}}
	resp, err := call[*kmsg.AlterPartitionAssignmentsResponse](ctx, o.client, o.anyBroker(), 0, req)
	if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
		return err
	}
	return errorOf(resp.Topics[0].Partitions[0].ErrorCode)
}

// converged moves every partition back onto all brokers, and fails until the replicas are
// identical and in sync.
func (o operator) converged(ctx context.Context) error {
	for _, m := range o.machines { // a broker answers only once it has recovered its files
		described, err := o.describe(ctx, int32(m.host), topic)
		if err != nil {
			return fmt.Errorf("%v: %w", m, err)
		}
		for _, p := range described {
			if len(p.Replicas) < brokers {
				return errors.Join(fmt.Errorf("partition %d is only on %v", p.Partition, p.Replicas), o.reassign(ctx, p.Partition, brokers))
			}
		}
	}
	if err := o.checkDisks(); err != nil {
		return err
	}
	return o.allInSync(ctx)
}

// allInSync fails unless every broker sees a leader and a full ISR for every partition.
func (o operator) allInSync(ctx context.Context) error {
	for _, m := range o.machines {
		for _, name := range []string{topic, offsetsTopic} {
			described, err := o.describe(ctx, int32(m.host), name)
			if err != nil {
				return fmt.Errorf("describe %s on %v: %w", name, m, err)
			}
			for _, p := range described {
				if p.Leader < 0 || len(p.ISR) < brokers {
					return fmt.Errorf("%v sees leader %d and ISR %v for %s-%d", m, p.Leader, p.ISR, name, p.Partition)
				}
			}
		}
	}
	return nil
}

// checkCommits has the history verify the group's offsets.
func (o operator) checkCommits(ctx context.Context) error {
	coordinator, err := o.findCoordinator(ctx)
	if err != nil {
		return err
	}
	req := &kmsg.OffsetFetchRequest{Group: group, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: topic}}}
	for p := range int32(partitions) {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	resp, err := call[*kmsg.OffsetFetchResponse](ctx, o.client, coordinator, 7, req)
	if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
		return err
	}
	for _, p := range resp.Topics[0].Partitions {
		if err := errorOf(p.ErrorCode); err != nil {
			return err
		}
		o.history.checkCommit(p.Partition, p.Offset)
	}
	return nil
}

// checkDisks fails until all replicas hold the same records, and then has the history verify them.
func (o operator) checkDisks() error {
	for p := range int32(partitions) {
		log, err := o.commonLog(fmt.Sprintf("%s-%d", topic, p))
		if err != nil {
			return &violation{replicasAgree, p, err.Error()}
		}
		o.history.checkLog(p, log)
	}
	if _, err := o.commonLog(offsetsTopic + "-0"); err != nil {
		return &violation{replicasAgree, groupPartition, err.Error()}
	}
	return nil
}

// commonLog returns a partition's records if they are the same on every disk.
func (o operator) commonLog(partition string) (first []entry, err error) {
	for i, m := range o.machines {
		log, err := m.drive.entries(filepath.Join(dataDir, partition))
		if err != nil {
			return nil, fmt.Errorf("read %s on %v: %w", partition, m, err)
		}
		if i == 0 {
			first = log
		}
		if err := compareLogs(first, log); err != nil {
			return nil, fmt.Errorf("%s differs on %v and %v: %w", partition, o.machines[0], m, err)
		}
	}
	return first, nil
}
