package kafka

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// FreshestBroker returns the controller's broker, which has applied every acknowledged change. If
// there is none, any broker answers.
func FreshestBroker(ctx context.Context, client *kgo.Client) kmsg.Requestor {
	if cluster, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, client); err == nil && cluster.ControllerID >= 0 {
		return client.Broker(int(cluster.ControllerID))
	}
	return client
}

var errNoController = errors.New("the cluster has no controller right now; try again")

// Controller returns the id of the controller's broker, or an error if there is none.
func Controller(ctx context.Context, client *kgo.Client) (int32, error) {
	brokers, controller, err := Brokers(ctx, client)
	if err != nil {
		return 0, clienterror.Explain(err, "")
	}
	if !slices.Contains(brokers, controller) {
		return 0, errNoController
	}
	return controller, nil
}

// Brokers asks for the ids of the live brokers, in order, and of the controller. kadm would answer from the client's cache
// of brokers, which does not expire.
func Brokers(ctx context.Context, client *kgo.Client) (ids []int32, controller int32, err error) {
	cluster, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, client)
	if err != nil {
		return nil, 0, err
	}
	for _, b := range cluster.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return ids, cluster.ControllerID, nil
}
