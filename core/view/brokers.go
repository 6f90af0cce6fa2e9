package view

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/view/failure"
)

// Broker is a registered broker, with the number of replicas that it holds and leads.
type Broker struct {
	ID       int32  `json:"id"`
	Address  string `json:"address"`
	Rack     string `json:"rack"`
	Fenced   bool   `json:"fenced"`
	Replicas int    `json:"replicas"`
	Leads    int    `json:"leads"`
}

// Brokers lists the brokers and counts their partitions.
func Brokers(ctx context.Context, client *kgo.Client) ([]Broker, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, failure.Explain(err, "")
	}
	topics, err := kadm.NewClient(client).ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, failure.Explain(err, "")
	}
	replicas, leads := map[int32]int{}, map[int32]int{}
	topics.EachPartition(func(p kadm.PartitionDetail) {
		leads[p.Leader]++
		for _, id := range p.Replicas {
			replicas[id]++
		}
	})
	list := []Broker{}
	for _, b := range resp.Brokers {
		row := Broker{ID: b.NodeID, Address: fmt.Sprintf("%s:%d", b.Host, b.Port), Fenced: b.IsFenced, Replicas: replicas[b.NodeID], Leads: leads[b.NodeID]}
		if b.Rack != nil {
			row.Rack = *b.Rack
		}
		list = append(list, row)
	}
	return list, nil
}
