package settings

import "slices"

// The names of the internal topics, as in Kafka.
const (
	OffsetsTopic      = "__consumer_offsets"
	TransactionsTopic = "__transaction_state"
)

// An InternalTopic holds the state of a coordinator. It is created on first use, and clients cannot write to it. Its
// records are placed by a hash of their keys, so its number of partitions never changes.
type InternalTopic struct {
	Name string
	// FactorSetting names the broker setting that holds the replication factor with which the topic is created.
	FactorSetting string
}

// InternalTopics lists all internal topics.
var InternalTopics = []InternalTopic{
	{OffsetsTopic, "offsets.topic.replication.factor"},
	{TransactionsTopic, "transaction.state.log.replication.factor"},
}

// IsInternalTopic reports whether a topic is one of InternalTopics.
func IsInternalTopic(name string) bool {
	return slices.ContainsFunc(InternalTopics, func(t InternalTopic) bool { return t.Name == name })
}
