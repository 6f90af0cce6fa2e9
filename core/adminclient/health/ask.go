package health

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const (
	// minISR is the name of the setting.
	minISR = "min.insync.replicas"
	// handOverWait is how long a switch of backends may leave the metadata log without a leader before that is reported.
	handOverWait = 5 * time.Second
	// leaderWait is how long one request may look for the leader of the metadata log.
	leaderWait = 5 * time.Second
	// handOverPause is the interval between requests meanwhile.
	handOverPause = 100 * time.Millisecond
)

// Check asks a reachable cluster for the facts, and judges them. relay is as for Ask.
func Check(ctx context.Context, client *kgo.Client, relay Relay) (Report, error) {
	facts, err := Ask(ctx, client, relay)
	// The wait for a leader that does not exist may use up the time, but by then the other facts are known.
	if err != nil && facts.QuorumError == nil {
		return Report{}, err
	}
	return Judge(facts), nil
}

// Ask gathers the facts from a reachable cluster. relay is nil if the client dials the brokers itself.
func Ask(ctx context.Context, client *kgo.Client, relay Relay) (f Facts, err error) {
	cluster, err := askFirst(ctx, client)
	if err != nil {
		return f, err
	}
	f.Brokers = cluster.Brokers
	each, err := connectEach(client, f.Brokers, relay)
	if err != nil {
		return f, fmt.Errorf("create a client for each broker: %w", err)
	}
	defer each.close()
	began := time.Now()
	f.Evidence = each.views(ctx, relay != nil)
	dropForeignViews(&f.Evidence, f.Brokers)
	each.renewLeaderless(ctx, f.Evidence)
	f.Unheard = awaitHeartbeats(ctx, f.Evidence, cluster.ControllerID, began, each.poll)
	if relay == nil {
		f.Began, f.Ended = began, time.Now()
	}
	// The client would ask any broker, also one that hangs or whose metadata is old.
	var source kmsg.Requestor = client
	if freshest, ok := f.Evidence.Freshest(); ok {
		source = each.broker(freshest.Broker)
		if cluster, err = askCluster(ctx, source); err != nil {
			return f, err
		}
		f.Brokers = cluster.Brokers
	}
	if relay == nil {
		f.Evidence.Shared = sharedAddresses(f.Brokers)
	}
	if f.Topics, f.Replication, err = askTopics(ctx, source); err != nil {
		return f, fmt.Errorf("list topics: %w", err)
	}
	f.Unseen.Topics = f.Replication.Hidden == nil && mayHideTopics(ctx, source)
	if f.MinISR, err = askMinISR(ctx, source, f.Topics); err != nil {
		return f, fmt.Errorf("request %s: %w", minISR, err)
	}
	if f.Eligible, err = askEligible(ctx, source, f.Topics); err != nil {
		return f, fmt.Errorf("request the eligible leader replicas: %w", err)
	}
	broker := func(id int) kmsg.Requestor {
		if each[int32(id)] == nil { // it has just registered
			return client.Broker(id)
		}
		if f.Evidence.IsSilent(int32(id)) {
			return until{each.broker(int32(id)), began.Add(silenceWait)}
		}
		return each.broker(int32(id))
	}
	// Whatever uses up the remaining time is a finding, and must not hide the others.
	var asked sync.WaitGroup
	asked.Go(func() { f.Replication.AddLags(ctx, broker) })
	asked.Go(func() { f.Versions, f.Storage = askLive(ctx, f.Brokers, broker) })
	q := awaitQuorum(ctx, func() quorumAnswer {
		if leader, ok := f.Evidence.Leader(); ok { // the others may be unable to forward the request to it
			if q := askQuorum(ctx, each.broker(leader)); q.err == nil {
				return q
			}
		}
		if len(f.Evidence.Shared) > 0 { // the controller's address may lead to another broker
			return askQuorum(ctx, besideSilence(source, f.Evidence, began))
		}
		return askQuorum(ctx, besideSilence(client, f.Evidence, began))
	})
	f.Quorum, f.Log, f.QuorumError, err = q.partition, q.log, q.err, ctx.Err()
	asked.Wait()
	f.Unseen.addBrokers(f)
	// Last, because a slow answer would hold up the other requests on its connection.
	if freshest, ok := f.Evidence.Freshest(); ok {
		f.Mirrors, f.MirrorsError = askMirrors(ctx, each.broker(freshest.Broker), f.Replication.Topics)
	}
	return f, err
}

// besideSilence limits requests to what is left of a check's time if any broker is silent. The check has already waited for
// that broker, and the client may choose it while no controller is known.
func besideSilence(client kmsg.Requestor, e diagnosis.Evidence, began time.Time) kmsg.Requestor {
	if slices.ContainsFunc(e.Unanswered, e.IsSilent) {
		return until{client, began.Add(silenceWait + lastChance)}
	}
	return client
}

// askFirst prefers the client's first seed broker, which has just answered. The client would choose any, also one that hangs.
func askFirst(ctx context.Context, client *kgo.Client) (*kmsg.DescribeClusterResponse, error) {
	asking, cancel := patiently(ctx, leaderWait)
	defer cancel()
	if cluster, err := askCluster(asking, client.SeedBrokers()[0]); err == nil {
		return cluster, nil
	}
	return askCluster(ctx, client)
}

func askCluster(ctx context.Context, source kmsg.Requestor) (*kmsg.DescribeClusterResponse, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	cluster, err := req.RequestWith(ctx, source)
	if err == nil {
		err = clienterror.OfCode(cluster.ErrorCode, cluster.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("list brokers: %w", err)
	}
	return cluster, nil
}

// askTopics returns all topics, internal ones included, and how they are replicated.
func askTopics(ctx context.Context, source kmsg.Requestor) (kadm.TopicDetails, logletstatus.Report, error) {
	req := kmsg.NewPtrMetadataRequest()
	logletstatus.Request(req)
	resp, err := req.RequestWith(ctx, source)
	if err != nil {
		return nil, logletstatus.Report{}, err
	}
	topics := kadm.TopicDetails{}
	for _, t := range resp.Topics {
		if t.Topic == nil {
			continue
		}
		d := kadm.TopicDetail{Topic: *t.Topic, IsInternal: t.IsInternal, Partitions: kadm.PartitionDetails{}}
		for _, p := range t.Partitions {
			d.Partitions[p.Partition] = kadm.PartitionDetail{Topic: d.Topic, Partition: p.Partition, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR}
		}
		topics[d.Topic] = d
	}
	report, err := logletstatus.Read(resp)
	return topics, report, err
}

// askLive returns the versions and the storage reports of the brokers that are not fenced.
func askLive(
	ctx context.Context, brokers []kmsg.DescribeClusterResponseBroker, broker func(id int) kmsg.Requestor,
) (map[int32]*kmsg.ApiVersionsResponse, []adminrpc.Report) {
	versions := map[int32]*kmsg.ApiVersionsResponse{}
	asking, cancel := patiently(ctx, leaderWait)
	defer cancel()
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, b := range brokers {
		if b.IsFenced {
			continue
		}
		asked.Go(func() {
			if v, err := kmsg.NewPtrApiVersionsRequest().RequestWith(asking, broker(int(b.NodeID))); err == nil {
				mu.Lock()
				defer mu.Unlock()
				versions[b.NodeID] = v // the broker rules will soon report a broker that has since gone down
			}
		})
	}
	asked.Wait()
	return versions, adminclient.AskReports(ctx, slices.Sorted(maps.Keys(versions)), broker)
}

func askMinISR(ctx context.Context, client kmsg.Requestor, topics kadm.TopicDetails) (map[string]int, error) {
	found := map[string]int{}
	if len(topics) == 0 {
		return found, nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	for name := range topics {
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName, r.ConfigNames = kmsg.ConfigResourceTypeTopic, name, []string{minISR}
		req.Resources = append(req.Resources, r)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		for _, c := range r.Configs {
			if c.Name != minISR || c.Value == nil {
				continue
			}
			if found[r.ResourceName], err = strconv.Atoi(*c.Value); err != nil {
				return nil, err
			}
		}
	}
	return found, nil
}

// quorumAnswer is the leader's view of the metadata log. It may have an overview even with an error.
type quorumAnswer struct {
	partition *kmsg.DescribeQuorumResponseTopicPartition
	log       *switchstatus.Overview
	err       error
}

// awaitQuorum repeats ask during the moment without a leader that is part of every switch of backends.
func awaitQuorum(ctx context.Context, ask func() quorumAnswer) quorumAnswer {
	ctx, cancel := context.WithTimeout(ctx, handOverWait)
	defer cancel()
	for {
		q := ask()
		if q.log == nil || q.log.Switch.Step == "" || q.err == nil && q.partition.LeaderID >= 0 {
			return q
		}
		if !sleep.For(ctx, handOverPause) {
			return q
		}
	}
}

func askQuorum(ctx context.Context, client kmsg.Requestor) quorumAnswer {
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic, topic.Partitions = "__cluster_metadata", []kmsg.DescribeQuorumRequestTopicPartition{kmsg.NewDescribeQuorumRequestTopicPartition()}
	req.Topics = append(req.Topics, topic)
	switchstatus.Request(req)
	// The client retries until a broker names a controller, which would leave no time to report that there is none.
	asking, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	resp, err := req.RequestWith(asking, client)
	if err != nil && (asking.Err() != nil || errors.Is(err, context.DeadlineExceeded)) {
		err = errors.New("no controller answered in time")
	}
	if err != nil {
		return quorumAnswer{err: err}
	}
	log, err := switchstatus.Read(resp)
	if err == nil {
		err = clienterror.OfCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return quorumAnswer{log: log, err: err}
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return quorumAnswer{log: log, err: errors.New("the response does not include the metadata log")}
	}
	return quorumAnswer{partition: &resp.Topics[0].Partitions[0], log: log}
}
