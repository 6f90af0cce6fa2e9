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
	// FactorSetting names the broker setting that holds the topic's replication factor.
	FactorSetting string
	// Holds says what is lost with its records.
	Holds string
}

// InternalTopics lists all internal topics.
var InternalTopics = []InternalTopic{
	{OffsetsTopic, OffsetsFactor, "the progress of all consumer groups and share groups"},
	{TransactionsTopic, TransactionsFactor, "the state of all transactions"},
}

// IsInternalTopic reports whether a topic is one of InternalTopics.
func IsInternalTopic(name string) bool {
	_, ok := FindInternalTopic(name)
	return ok
}

// FindInternalTopic returns one of InternalTopics by its name.
func FindInternalTopic(name string) (InternalTopic, bool) {
	for _, t := range InternalTopics {
		if t.Name == name {
			return t, true
		}
	}
	return InternalTopic{}, false
}

// ValueInEffect returns the value that a topic uses when a setting has the given one. An internal topic is compacted
// instead of expiring its records, whether the value is its own, a broker's or the default.
func ValueInEffect(topic, setting, value string) string {
	if setting == "cleanup.policy" && IsInternalTopic(topic) && slices.Contains(Split(value), "delete") {
		return "compact"
	}
	return value
}
