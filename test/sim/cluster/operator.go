package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol/record"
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
	if err := o.create(ctx, topic, partitions); err != nil {
		return err
	}
	created, _ := o.auditor.newest().Topic(topic)
	o.topicID = created.ID
	return nil
}

// create creates a topic on the machines, and not on the guest. settings has pairs of name and value.
func (c *client) create(ctx context.Context, name string, count int32, settings ...string) error {
	t := kmsg.CreateTopicsRequestTopic{Topic: name}
	first := c.anyBroker()
	for p := range count {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p}
		for i := range int32(c.plan.founders) {
			assignment.Replicas = append(assignment.Replicas, 1+(first+p+i)%int32(c.plan.founders))
		}
		t.ReplicaAssignment = append(t.ReplicaAssignment, assignment)
	}
	return c.createTopic(ctx, t, settings...)
}

// createTopic creates a topic whose replicas are assigned.
func (c *client) createTopic(ctx context.Context, t kmsg.CreateTopicsRequestTopic, settings ...string) error {
	t.NumPartitions, t.ReplicationFactor = -1, -1
	if c.plan.tiers != nil {
		settings = append(settings, c.plan.tiers.settings...)
	}
	for s := range slices.Chunk(append(settings, "internal.segment.bytes", c.plan.segmentBytes), 2) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: s[0], Value: &s[1]})
	}
	c.trace.add(c.name, anyPartition, "creates %s %v", t.Topic, settings)
	resp, err := call[*kmsg.CreateTopicsResponse](ctx, c, c.anyBroker(), 7, &kmsg.CreateTopicsRequest{TimeoutMillis: 2000, Topics: []kmsg.CreateTopicsRequestTopic{t}})
	if err != nil {
		return err
	}
	return explained(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
}

// shuffle moves a partition to two or three random brokers. If topics move, the guest may be one of them.
func (o operator) shuffle(ctx context.Context) error {
	p, replicas, hosts := o.rand.Int32N(partitions), oneOf(o.rand, brokers-1, brokers), brokers
	if o.plan.moves.lazy { // two replicas cannot be on a backend, and would sync lazily
		replicas = brokers
	}
	if o.plan.moves.planned() {
		hosts = len(o.all())
	}
	return o.reassign(ctx, p, replicas, hosts)
}

func (o operator) reassign(ctx context.Context, p int32, replicas, hosts int) error {
	var chosen []int32
	for _, i := range o.rand.Perm(hosts)[:replicas] {
		chosen = append(chosen, int32(i+1))
	}
	return o.assign(ctx, o.anyBroker(), target{topic, p}, chosen)
}

// assign asks a broker to move a partition.
func (c *client) assign(ctx context.Context, broker int32, t target, replicas []int32) error {
	c.trace.add(c.name, t.partition, "reassigns %v to %v", t, replicas)
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = 1000
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: t.topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: t.partition, Replicas: replicas}},
	}}
	resp, err := call[*kmsg.AlterPartitionAssignmentsResponse](ctx, c, broker, 0, req)
	if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
		return err
	}
	return errorOf(resp.Topics[0].Partitions[0].ErrorCode)
}

// converged moves every partition back onto the three machines, and fails until the replicas are
// identical and in sync.
func (o operator) converged(ctx context.Context) error {
	for _, m := range o.machines { // a broker answers only once it has recovered its files
		described, err := o.describe(ctx, int32(m.host), topic)
		if err != nil {
			return fmt.Errorf("%v: %w", m, err)
		}
		for _, p := range described {
			if len(p.Replicas) < o.plan.founders || slices.Contains(p.Replicas, guestHost) {
				return errors.Join(fmt.Errorf("partition %d is on %v", p.Partition, p.Replicas), o.reassign(ctx, p.Partition, brokers, brokers))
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
				if p.Leader < 0 || len(p.ISR) < o.plan.founders {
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
		log, err := o.commonLog(target{topic, p}, 0)
		if err != nil {
			return &violation{replicasAgree, p, err.Error()}
		}
		// On a loglet the newest records reach the files only at the next checkpoint.
		if offset, lost, ok := o.history.firstMissing(p, log); ok && offset >= int64(len(log)) && o.plan.moves.planned() {
			return &violation{lost.invariant, p, fmt.Sprintf("partition %d ends before %q at offset %d", p, lost.value, offset)}
		}
		o.history.checkLog(p, log)
	}
	if _, err := o.commonLog(target{offsetsTopic, 0}, 0); err != nil {
		return &violation{replicasAgree, groupPartition, err.Error()}
	}
	return nil
}

// commonLog returns a partition's records from an offset on, if their bytes are the same on every disk.
func (c *cluster) commonLog(partition target, start int64) (first []entry, err error) {
	var firstBytes []byte
	for i, m := range c.machines {
		batches, log, err := c.logOn(m, partition, start)
		if err != nil {
			return nil, err
		}
		if i == 0 {
			first, firstBytes = log, batches
		}
		if err := compareLogs(first, log); err != nil {
			return nil, fmt.Errorf("%v differs on %v and %v: %w", partition, c.machines[0], m, err)
		}
		if !bytes.Equal(firstBytes, batches) {
			return nil, fmt.Errorf("%v has the same values on %v and %v, but not the same bytes: %s", partition, c.machines[0], m, firstDifference(firstBytes, batches))
		}
	}
	return first, nil
}

// firstDifference shows the headers of the first batches that differ.
func firstDifference(a, b []byte) string {
	for batch, err := range record.Split(a) {
		if err != nil || !bytes.HasPrefix(b, batch) {
			break
		}
		a, b = a[len(batch):], b[len(batch):]
	}
	const header = 61
	return fmt.Sprintf("%x against %x", a[:min(len(a), header)], b[:min(len(b), header)])
}

// logOn returns what one disk has of a partition from an offset on, as bytes and as records.
func (c *cluster) logOn(m *machine, partition target, start int64) (batches []byte, log []entry, err error) {
	batches, err = m.batches(c.auditor.newest(), partition)
	batches = batchesFrom(batches, start)
	log, damaged := decodeEntries(batches)
	if err := cmp.Or(err, damaged); err != nil {
		return nil, nil, fmt.Errorf("read %v on %v: %w", partition, m, err)
	}
	return batches, log, nil
}

// batchesFrom drops the batches that end before an offset.
func batchesFrom(batches []byte, start int64) []byte {
	for b, err := range record.Split(batches) {
		if err != nil || b.LastOffset() >= start {
			break
		}
		batches = batches[len(b):]
	}
	return batches
}
