package adminclient

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// cordonPatience is how long Brokers waits for one broker to name the cordons before it asks the next.
const cordonPatience = 3 * time.Second

// Broker is a registered broker, with the number of replicas that it holds and leads.
type Broker struct {
	ID       int32  `json:"id"`
	Address  string `json:"address"`
	Rack     string `json:"rack"`
	Fenced   bool   `json:"fenced"`
	Cordoned bool   `json:"cordoned"` // it gets no new replicas
	Replicas int    `json:"replicas"`
	Leads    int    `json:"leads"`
}

// Brokers lists the brokers and counts their partitions. A user who may not describe the cluster's settings sees no
// cordons.
func Brokers(ctx context.Context, client *kgo.Client) ([]Broker, error) {
	list, _, err := RegisteredBrokers(ctx, client)
	if err != nil {
		return nil, err
	}
	topics, err := kadm.NewClient(client).ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	replicas, leads := map[int32]int{}, map[int32]int{}
	topics.EachPartition(func(p kadm.PartitionDetail) {
		leads[p.Leader]++
		for _, id := range p.Replicas {
			replicas[id]++
		}
	})
	for i, b := range list {
		list[i].Replicas, list[i].Leads = replicas[b.ID], leads[b.ID]
	}
	if err := readCordonsAnywhere(ctx, client, list); err != nil && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, err
	}
	return list, nil
}

// RegisteredBrokers lists the brokers without their counts and cordons, and names the controller, or -1.
func RegisteredBrokers(ctx context.Context, broker kmsg.Requestor) (list []Broker, controller int32, err error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, broker)
	if err == nil {
		err = clienterror.OfCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, -1, clienterror.Explain(err, "")
	}
	list = []Broker{}
	for _, b := range resp.Brokers {
		row := Broker{ID: b.NodeID, Address: fmt.Sprintf("%s:%d", b.Host, b.Port), Fenced: b.IsFenced}
		if b.Rack != nil {
			row.Rack = *b.Rack
		}
		list = append(list, row)
	}
	return list, resp.ControllerID, nil
}

// readCordonsAnywhere asks the first broker that answers. The client itself would send each broker its own part of the
// request, also one that is down.
func readCordonsAnywhere(ctx context.Context, client *kgo.Client, brokers []Broker) (err error) {
	var candidates []*kgo.Broker
	for _, b := range brokers {
		if !b.Fenced {
			candidates = append(candidates, client.Broker(int(b.ID)))
		}
	}
	for _, broker := range append(candidates, client.SeedBrokers()...) {
		asking, cancel := context.WithTimeout(ctx, cordonPatience)
		err = ReadCordons(asking, broker, brokers)
		cancel()
		if _, refused := errors.AsType[*kerr.Error](err); err == nil || refused {
			break
		}
	}
	return err
}

// ReadCordons asks one broker which of these are cordoned (KIP-1066), and updates them.
func ReadCordons(ctx context.Context, broker kmsg.Requestor, brokers []Broker) error {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, b := range brokers {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(b.ID)), ConfigNames: []string{"cordoned.log.dirs"},
		})
	}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return clienterror.Explain(err, "")
	}
	cordoned := map[string]bool{}
	for _, r := range resp.Resources {
		// Kafka refuses to describe other brokers.
		if err := clienterror.ExplainCode(r.ErrorCode, r.ErrorMessage); err != nil && !errors.Is(err, kerr.InvalidRequest) {
			return err
		}
		for _, c := range r.Configs {
			cordoned[r.ResourceName] = c.Value != nil && *c.Value != ""
		}
	}
	for i, b := range brokers {
		brokers[i].Cordoned = cordoned[strconv.Itoa(int(b.ID))]
	}
	return nil
}
