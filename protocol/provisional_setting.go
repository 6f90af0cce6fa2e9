package protocol

import "github.com/twmb/franz-go/pkg/kmsg"

// provisionalTag is the tagged field of a setting in DescribeConfigs v4 that marks its value as provisional.
const provisionalTag = 10121

// MarkProvisional notes that a topic inherits a default on which the brokers have not agreed. expected is the safest
// value that any of them is known to propose.
func MarkProvisional(c *kmsg.DescribeConfigsResponseResourceConfig, expected string) {
	c.UnknownTags.Set(provisionalTag, []byte(expected))
}

// Provisional returns what MarkProvisional has noted. Kafka marks no setting.
func Provisional(c *kmsg.DescribeConfigsResponseResourceConfig) (expected string, marked bool) {
	c.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == provisionalTag {
			expected, marked = string(value), true
		}
	})
	return expected, marked
}
