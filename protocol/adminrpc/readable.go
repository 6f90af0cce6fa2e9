package adminrpc

import "github.com/quorate/quorate/protocol/grouplag"

// DescribeReadable asks a leader which offsets groups can get, so that a command computes the same lag as the metrics.
// A result's End is grouplag.None if the broker cannot tell, or if the client may not describe the group or the topic.
const DescribeReadable Call[[]Reader, []grouplag.Log] = "lag.readable"

// Reader is a group at an offset of a partition.
type Reader struct {
	Group     string `json:"group"`
	Share     bool   `json:"share"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}
