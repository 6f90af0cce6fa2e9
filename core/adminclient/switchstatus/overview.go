// Package switchstatus describes for operators which backend keeps the metadata log, which brokers only observe it, and
// how a switch to another backend is going. Brokers send an [Overview] from their admin listener and, on request, in a
// tagged field of DescribeQuorum. Every tool takes its wording from here.
package switchstatus

import (
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Overview is the metadata log as one broker sees it.
type Overview struct {
	// Backend is the current backend's name in the config file. An observer may not know it.
	Backend string `json:"backend,omitempty"`
	// Plugin is the name that its plugin reports.
	Plugin string `json:"plugin,omitempty"`
	// Generation is 0 until the first switch, and grows with each.
	Generation uint64     `json:"generation"`
	Observers  []Observer `json:"observers,omitempty"`
	Switch     Status     `json:"switch,omitzero"`
	// RefusedReloads covers the broker itself and the members of the log.
	RefusedReloads RefusedReloads `json:"refused_reloads,omitempty"`
}

// Observer is a registered broker without a replica of the metadata log.
type Observer struct {
	Broker int32 `json:"broker"`
	// Replica identifies its disk, and becomes the id of its replica if it is promoted.
	Replica uint64 `json:"replica"`
	Fenced  bool   `json:"fenced,omitempty"`
	// Applied is the index in its last heartbeat. Only the leader knows it.
	Applied uint64 `json:"applied_index,omitempty"`
}

// overviewTag is the tagged field of DescribeQuorum. It is empty in a request, and holds an Overview as JSON in the
// response. Brokers that do not know it ignore it.
const overviewTag = 10100

// Request asks for an Overview in the response to req.
func Request(req *kmsg.DescribeQuorumRequest) { req.UnknownTags.Set(overviewTag, []byte{}) }

// Missing reports whether req asks for an Overview that resp does not have yet.
func Missing(req *kmsg.DescribeQuorumRequest, resp *kmsg.DescribeQuorumResponse) bool {
	_, asked := tagged(&req.UnknownTags)
	_, answered := tagged(&resp.UnknownTags)
	return asked && !answered
}

// Attach adds o to resp.
func (o Overview) Attach(resp *kmsg.DescribeQuorumResponse) {
	encoded, err := json.Marshal(o)
	if err != nil {
		panic(err) // it holds only strings and numbers
	}
	resp.UnknownTags.Set(overviewTag, encoded)
}

// Read returns the Overview in resp, or nil if the broker sent none.
func Read(resp *kmsg.DescribeQuorumResponse) (*Overview, error) {
	encoded, ok := tagged(&resp.UnknownTags)
	if !ok {
		return nil, nil
	}
	var o Overview
	if err := json.Unmarshal(encoded, &o); err != nil {
		return nil, fmt.Errorf("decode the overview of the metadata log: %w", err)
	}
	return &o, nil
}

func tagged(tags *kmsg.Tags) (value []byte, found bool) {
	tags.Each(func(tag uint32, v []byte) {
		if tag == overviewTag {
			value, found = v, true
		}
	})
	return value, found
}
