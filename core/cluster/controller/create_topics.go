package controller

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

// topicDecider creates, grows and deletes topics.
type topicDecider struct {
	draft    *draft
	placer   *placer
	backends *backendCheck
	members  func() []int32 // see Config.Members

	defaultPartitions int32
	maxPartitions     int // added to a topic at once
	diskIgnoresCase   bool
}

// reservedTopic is Kafka's name for its metadata log. Tools would mistake a topic of
// that name for that log.
const reservedTopic = "__cluster_metadata"

// createTopics answers CreateTopics (key 19): one result per topic, in order. A topic is created
// atomically; a failure does not affect the other topics.
func (d *topicDecider) createTopics(req *kmsg.CreateTopicsRequest) *kmsg.CreateTopicsResponse {
	resp := kmsg.NewPtrCreateTopicsResponse()
	count := map[string]int{}
	for _, topic := range req.Topics {
		count[topic.Topic]++
	}
	for _, topic := range req.Topics {
		out := kmsg.NewCreateTopicsResponseTopic()
		out.Topic, out.NumPartitions, out.ReplicationFactor = topic.Topic, -1, -1
		err := error(protocol.Errorf(protocol.InvalidRequest, "Duplicate topic name."))
		if count[topic.Topic] == 1 {
			err = d.createTopic(topic, req.ValidateOnly, &out, nil)
		}
		out.ErrorCode, out.ErrorMessage = result(err)
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func (d *topicDecider) createTopic(topic kmsg.CreateTopicsRequestTopic, validateOnly bool, out *kmsg.CreateTopicsResponseTopic, mirror *metadata.MirrorTopic) error {
	if err := d.checkNewName(topic.Topic); err != nil {
		return err
	}
	id := metadata.UUID(uuid.New())
	values, invalid := newTopicConfig(topic)
	config := d.draft.topicConfig(topic.Topic).With(values)
	partitions, err := d.newPartitions(id, topic, config)
	if err := cmp.Or(err, invalid, checkTieringSettings(d.draft, false, config)); err != nil {
		return err
	}
	if err := d.backends.checkNewPartitions(config, partitions); err != nil {
		return err
	}
	records := append([]metadata.Record{metadata.TopicRecord{Name: topic.Topic, ID: id}}, partitions...)
	resource := metadata.ConfigResource{Type: metadata.TopicResource, Name: topic.Topic}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		records = append(records, metadata.ConfigRecord{Resource: resource, Name: name, Value: new(values[name])})
	}
	if mirror != nil {
		mirror.TopicID = id
		records = append(records, metadata.MirrorTopicRecord{MirrorTopic: *mirror})
	}
	first, _ := partitions[0].(metadata.PartitionRecord)
	out.NumPartitions, out.ReplicationFactor = int32(len(partitions)), int16(len(first.Replicas))
	if !validateOnly {
		if err := d.draft.stage(records...); err != nil {
			return err
		}
		out.TopicID = id
	}
	out.Configs = effectiveConfigs(config.WithReplicas(len(first.Replicas)))
	return nil
}

// checkNewName returns an error if a topic with that name cannot be created.
func (d *topicDecider) checkNewName(name string) error {
	if err := metadata.ValidateTopicName(name); err != nil {
		return protocol.Errorf(protocol.InvalidTopicException, "%v", err)
	}
	if name == reservedTopic {
		return protocol.Errorf(protocol.InvalidRequest, "Creation of internal topic %s is prohibited.", name)
	}
	if _, ok := d.draft.delta.Topic(name); ok {
		return protocol.Errorf(protocol.TopicAlreadyExists, "Topic '%s' already exists.", name)
	}
	if t, ok := d.draft.delta.CollidingTopic(name); ok {
		return protocol.Errorf(protocol.InvalidTopicException, "Topic '%s' collides with existing topic: %s", name, t.Name)
	}
	if d.diskIgnoresCase {
		for t := range d.draft.delta.Topics() {
			if strings.EqualFold(t.Name, name) {
				return protocol.Errorf(protocol.InvalidTopicException, "The broker's file system ignores case, so topic '%s' collides with existing topic: %s", name, t.Name)
			}
		}
	}
	return nil
}

// newPartitions returns the records of a new topic's partitions, assigned either by the client or
// by placement.
func (d *topicDecider) newPartitions(id metadata.UUID, topic kmsg.CreateTopicsRequestTopic, config metadata.TopicConfig) ([]metadata.Record, error) {
	if len(topic.ReplicaAssignment) > 0 {
		if topic.NumPartitions != -1 || topic.ReplicationFactor != -1 {
			return nil, protocol.Errorf(protocol.InvalidRequest, "A manual partition assignment was specified, but numPartitions and replicationFactor were not both set to -1.")
		}
		return d.assignedPartitions(id, topic.ReplicaAssignment)
	}
	count, factor := topic.NumPartitions, topic.ReplicationFactor
	if count == -1 {
		count = d.defaultPartitions
	}
	if factor == -1 {
		factor = d.defaultFactor(topic.Topic)
	}
	switch {
	case count < 1:
		return nil, protocol.Errorf(protocol.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	case int(count) > d.maxPartitions:
		return nil, d.tooManyPartitions()
	case factor < 1:
		return nil, protocol.Errorf(protocol.InvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.")
	}
	return d.placedPartitions(id, config, 0, int(count), int(factor))
}

// defaultFactor returns the number of replicas of a new topic whose creator names none.
func (d *topicDecider) defaultFactor(topic string) int16 {
	setting := settings.DefaultFactor
	if internal, ok := settings.FindInternalTopic(topic); ok {
		setting = internal.FactorSetting
	}
	sizing := metadata.Sizing{Image: d.draft.delta.Snapshot(), Config: d.draft.brokerConfig()}
	if d.members == nil {
		return int16(sizing.Factor(setting))
	}
	if sizing.Members = d.members(); len(sizing.Members) == 0 { // more founders may be about to register
		return int16(cmp.Or(sizing.Config.Factor(setting), metadata.UsualReplicas))
	}
	return int16(sizing.Factor(setting))
}

func (d *topicDecider) tooManyPartitions() error {
	return protocol.Errorf(protocol.PolicyViolation, "At most %d partitions can be created at once. Create the topic with fewer, then add the others in steps.", d.maxPartitions)
}

// placedPartitions returns the records of partitions [from, to).
func (d *topicDecider) placedPartitions(id metadata.UUID, config metadata.TopicConfig, from, to, factor int) ([]metadata.Record, error) {
	replicas, err := d.placer.assignment(config, factor)
	if err != nil {
		return nil, err
	}
	var records []metadata.Record
	for n := from; n < to; n++ {
		rec, ok := newPartition(d.draft.delta, id, int32(n), replicas(n))
		if !ok {
			return nil, protocol.Errorf(protocol.InvalidReplicationFactor, "No broker is alive.")
		}
		records = append(records, rec)
	}
	return records, nil
}

// assignedPartitions returns the records of partitions that the client placed.
func (d *topicDecider) assignedPartitions(id metadata.UUID, assignment []kmsg.CreateTopicsRequestTopicReplicaAssignment) ([]metadata.Record, error) {
	if len(assignment) > d.maxPartitions {
		return nil, d.tooManyPartitions()
	}
	sorted := slices.Clone(assignment)
	slices.SortFunc(sorted, func(a, b kmsg.CreateTopicsRequestTopicReplicaAssignment) int {
		return cmp.Compare(a.Partition, b.Partition)
	})
	var records []metadata.Record
	for n, a := range sorted {
		if int(a.Partition) != n {
			return nil, protocol.Errorf(protocol.InvalidReplicaAssignment, "Partitions should be a consecutive 0-based integer sequence; found %d instead of %d.", a.Partition, n)
		}
		rec, err := d.assignedPartition(id, n, a.Replicas, len(sorted[0].Replicas))
		if err != nil {
			return nil, err
		}
		records = append(records, rec)
	}
	return records, nil
}

// assignedPartition checks a client's assignment of one partition.
func (d *topicDecider) assignedPartition(id metadata.UUID, partition int, replicas []int32, factor int) (metadata.Record, error) {
	if len(replicas) == 0 {
		return nil, protocol.Errorf(protocol.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	if len(replicas) != factor {
		return nil, protocol.Errorf(protocol.InvalidReplicaAssignment, "The manual partition assignment includes a partition with %d replica(s), but this is not consistent with previous partitions, which have %d replica(s).", len(replicas), factor)
	}
	for n, b := range replicas {
		if _, ok := d.draft.delta.Broker(b); !ok {
			return nil, protocol.Errorf(protocol.InvalidReplicaAssignment, "The manual partition assignment includes broker %d, but no such broker is registered.", b)
		}
		if slices.Contains(replicas[:n], b) {
			return nil, protocol.Errorf(protocol.InvalidReplicaAssignment, "The manual partition assignment includes the broker %d more than once.", b)
		}
	}
	if err := refuseCordoned(d.draft.delta, replicas); err != nil {
		return nil, err
	}
	rec, ok := newPartition(d.draft.delta, id, int32(partition), slices.Clone(replicas))
	if !ok {
		return nil, protocol.Errorf(protocol.InvalidReplicaAssignment, "All brokers specified in the manual partition assignment for partition %d are fenced or in controlled shutdown.", partition)
	}
	return rec, nil
}

// newTopicConfig returns the overrides of a new topic. If a setting is repeated, the last value
// wins, as in Kafka.
func newTopicConfig(topic kmsg.CreateTopicsRequestTopic) (map[string]string, error) {
	resource := metadata.ConfigResource{Type: metadata.TopicResource, Name: topic.Topic}
	values := map[string]string{}
	for _, c := range topic.Configs {
		if c.Value == nil {
			return nil, protocol.Errorf(protocol.InvalidConfig, "Null value not supported for topic configs: %s", c.Name)
		}
		value, err := change{name: c.Name, value: c.Value}.result(resource, nil)
		if err != nil {
			return nil, err
		}
		values[c.Name] = *value
	}
	return values, nil
}

// effectiveConfigs returns the full configuration of a topic that was or would be created.
func effectiveConfigs(config metadata.TopicConfig) []kmsg.CreateTopicsResponseTopicConfig {
	var out []kmsg.CreateTopicsResponseTopicConfig
	for _, def := range settings.Topics {
		value, source, _ := config.Value(def.Name)
		if !config.Listed(def) {
			continue
		}
		c := kmsg.NewCreateTopicsResponseTopicConfig()
		c.Name, c.Value, c.Source = def.Name, new(value), int8(source)
		out = append(out, c)
	}
	return out
}
