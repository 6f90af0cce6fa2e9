package api

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/protocol"
)

// entry is one API: its versions, the listeners it is served on, its handler.
type entry struct {
	key                    kmsg.Key
	minVersion, maxVersion int16
	listeners              listeners
	begin                  func(context.Context, *API, *Session, *Request) Answer
}

type listeners int

const (
	clients listeners = 1 << iota
	brokers
	both = clients | brokers
)

func (e *entry) on(kind Kind) bool {
	if kind == Cluster {
		return e.listeners&brokers != 0
	}
	return e.listeners&clients != 0
}

// table is the only list of served APIs. A version is added once it works.
//
// Produce is advertised from 0 although 0 to 2 are refused: librdkafka switches
// compression off otherwise (KAFKA-18659).
var table []entry

func init() { //nolint:gochecknoinits // the table refers to ApiVersions, which reads the table
	table = []entry{
		{kmsg.Produce, 0, 13, clients, beginProduce},
		{kmsg.Fetch, 4, 18, both, beginFetch},
		{kmsg.ListOffsets, 1, 11, clients, handle((*API).listOffsets)},
		{kmsg.Metadata, 0, 13, both, handle((*API).metadata)},
		{kmsg.OffsetCommit, 2, 10, clients, handle((*API).offsetCommit)},
		{kmsg.OffsetFetch, 1, 10, clients, handle((*API).offsetFetch)},
		{kmsg.FindCoordinator, 0, 6, clients, handle((*API).findCoordinator)},
		{kmsg.JoinGroup, 0, 9, clients, handle((*API).joinGroup)},
		{kmsg.Heartbeat, 0, 4, clients, handle((*API).heartbeat)},
		{kmsg.LeaveGroup, 0, 5, clients, handle((*API).leaveGroup)},
		{kmsg.SyncGroup, 0, 5, clients, handle((*API).syncGroup)},
		{kmsg.DescribeGroups, 0, 6, clients, handle((*API).describeGroups)},
		{kmsg.ListGroups, 0, 5, clients, handle((*API).listGroups)},
		{kmsg.SASLHandshake, 0, 1, clients, handle((*API).saslHandshake)},
		{kmsg.ApiVersions, 0, 5, both, beginAPIVersions},
		{kmsg.CreateTopics, 2, 7, clients, handle((*API).createTopics)},
		{kmsg.DeleteTopics, 1, 6, clients, handle((*API).deleteTopics)},
		{kmsg.DeleteRecords, 0, 2, clients, handle((*API).deleteRecords)},
		{kmsg.InitProducerID, 0, 5, clients, handle((*API).initProducerID)},
		{kmsg.AddPartitionsToTxn, 0, 5, both, handleAtOnce((*API).addPartitionsToTxn)},
		{kmsg.AddOffsetsToTxn, 0, 4, clients, handle((*API).addOffsetsToTxn)},
		{kmsg.EndTxn, 0, 5, clients, handle((*API).endTxn)},
		{kmsg.WriteTxnMarkers, 1, 2, both, handleAtOnce((*API).writeTxnMarkers)},
		{kmsg.TxnOffsetCommit, 0, 6, clients, handle((*API).txnOffsetCommit)},
		{kmsg.OffsetForLeaderEpoch, 2, 4, both, handle((*API).offsetForLeaderEpoch)},
		{kmsg.DescribeACLs, 1, 3, clients, handle((*API).describeACLs)},
		{kmsg.CreateACLs, 1, 3, clients, handle((*API).createACLs)},
		{kmsg.DeleteACLs, 1, 3, clients, handle((*API).deleteACLs)},
		{kmsg.DescribeConfigs, 1, 4, clients, handle((*API).describeConfigs)},
		{kmsg.AlterConfigs, 0, 2, clients, handle((*API).alterConfigs)},
		{kmsg.AlterReplicaLogDirs, 1, 2, clients, handle((*API).alterReplicaLogDirs)},
		{kmsg.DescribeLogDirs, 1, 5, clients, handle((*API).describeLogDirs)},
		{kmsg.SASLAuthenticate, 0, 2, clients, handle((*API).saslAuthenticate)},
		{kmsg.CreatePartitions, 0, 3, clients, handle((*API).createPartitions)},
		{kmsg.DeleteGroups, 0, 3, clients, handle((*API).deleteGroups)},
		{kmsg.ElectLeaders, 0, 2, clients, handle((*API).electLeaders)},
		{kmsg.IncrementalAlterConfigs, 0, 1, clients, handle((*API).incrementalAlterConfigs)},
		{kmsg.AlterPartitionAssignments, 0, 1, clients, handle((*API).alterPartitionReassignments)},
		{kmsg.ListPartitionReassignments, 0, 0, clients, handle((*API).listPartitionReassignments)},
		{kmsg.OffsetDelete, 0, 0, clients, handle((*API).offsetDelete)},
		{kmsg.DescribeClientQuotas, 0, 1, clients, handle((*API).describeClientQuotas)},
		{kmsg.AlterClientQuotas, 0, 1, clients, handle((*API).alterClientQuotas)},
		{kmsg.DescribeUserSCRAMCredentials, 0, 0, clients, handle((*API).describeUserScramCredentials)},
		{kmsg.AlterUserSCRAMCredentials, 0, 0, clients, handle((*API).alterUserScramCredentials)},
		{kmsg.DescribeQuorum, 0, 2, both, handle((*API).describeQuorum)},
		{kmsg.AlterPartition, 3, 3, brokers, handleDirect},
		{kmsg.UpdateFeatures, 0, 2, clients, handle((*API).updateFeatures)},
		{kmsg.Envelope, 0, 0, brokers, beginEnvelope},
		{kmsg.DescribeCluster, 0, 2, both, handle((*API).describeCluster)},
		{kmsg.BrokerRegistration, 4, 4, brokers, handleDirect},
		{kmsg.BrokerHeartbeat, 1, 1, brokers, handleDirect},
		{kmsg.DescribeProducers, 0, 0, clients, handle((*API).describeProducers)},
		{kmsg.DescribeTransactions, 0, 0, clients, handle((*API).describeTransactions)},
		{kmsg.ListTransactions, 0, 2, clients, handle((*API).listTransactions)},
		{kmsg.UnregisterBroker, 0, 0, clients, handle((*API).unregisterBroker)},
		{kmsg.AllocateProducerIDs, 0, 0, brokers, handleDirect},
		{kmsg.ConsumerGroupHeartbeat, 0, 1, clients, handle((*API).consumerGroupHeartbeat)},
		{kmsg.ConsumerGroupDescribe, 0, 1, clients, handle((*API).consumerGroupDescribe)},
		{kmsg.GetTelemetrySubscriptions, 0, 0, clients, handle((*API).getTelemetrySubscriptions)},
		{kmsg.PushTelemetry, 0, 0, clients, handle((*API).pushTelemetry)},
		{kmsg.ListConfigResources, 0, 1, clients, handle((*API).listConfigResources)},
		{kmsg.DescribeTopicPartitions, 0, 0, clients, handle((*API).describeTopicPartitions)},
		{kmsg.ShareGroupHeartbeat, 1, 1, clients, handle((*API).shareGroupHeartbeat)},
		{kmsg.ShareGroupDescribe, 1, 1, clients, handle((*API).shareGroupDescribe)},
		{kmsg.ShareFetch, 1, 2, clients, beginShareFetch},
		{kmsg.ShareAcknowledge, 1, 2, clients, beginShareAcknowledge},
		{kmsg.AddRaftVoter, 0, 1, both, handle((*API).addRaftVoter)},
		{kmsg.RemoveRaftVoter, 0, 0, both, handle((*API).removeRaftVoter)},
		{kmsg.DescribeShareGroupOffsets, 0, 1, clients, handle((*API).describeShareGroupOffsets)},
		{kmsg.AlterShareGroupOffsets, 0, 0, clients, handle((*API).alterShareGroupOffsets)},
		{kmsg.DeleteShareGroupOffsets, 0, 0, clients, handle((*API).deleteShareGroupOffsets)},
	}
}

// handle builds an entry from a handler that does all its work in the Answer, behind its
// authorization check and the request quota.
func handle[Req kmsg.Request, Resp kmsg.Response](f func(*API, context.Context, *Session, Req) (Resp, error)) func(context.Context, *API, *Session, *Request) Answer {
	return func(_ context.Context, a *API, s *Session, r *Request) Answer {
		dropRepeated(r.Body)
		r.AnswerBytes = a.answerBytes(r.Body)
		return func(ctx context.Context) (protocol.Response, error) {
			req, ok := r.Body.(Req)
			if !ok {
				return nil, fmt.Errorf("request with API key %d was decoded as %T", r.Key, r.Body)
			}
			begun, img := time.Now(), a.images.Current()
			var waited time.Duration
			ctx = context.WithValue(ctx, waitedKey{}, &waited)
			resp, err := withoutAmbiguous(req, func() (kmsg.Response, error) {
				return a.byTopicID(req, func() (kmsg.Response, error) {
					return a.guarded(s, req, func() (kmsg.Response, error) { return f(a, ctx, s, req) })
				})
			})
			if err != nil {
				return nil, err
			}
			resp.SetVersion(r.Version)
			throttle(resp, a.meter(s, quota.Request).chargeTime(workOf(kmsg.Key(r.Key), time.Since(begun)-waited)))
			a.makeLiftable(s, r, img, resp)
			return resp, nil
		}
	}
}

// handleAtOnce is like handle, but for broker requests that wait for replication. Later requests on
// the connection are processed in the meantime.
func handleAtOnce[Req kmsg.Request, Resp kmsg.Response](f func(*API, context.Context, *Session, Req) (Resp, error)) func(context.Context, *API, *Session, *Request) Answer {
	begin := handle(f)
	return func(ctx context.Context, a *API, s *Session, r *Request) Answer {
		type result struct {
			resp protocol.Response
			err  error
		}
		done, answer := make(chan result, 1), begin(ctx, a, s, r)
		go func() {
			resp, err := answer(ctx)
			done <- result{resp, err}
		}()
		return func(context.Context) (protocol.Response, error) {
			res := <-done
			return res.resp, res.err
		}
	}
}

// handleDirect passes a request from another broker on to the controller.
func handleDirect(_ context.Context, a *API, _ *Session, r *Request) Answer {
	return func(ctx context.Context) (protocol.Response, error) {
		resp := a.controller.HandleDirect(ctx, r.Body)
		resp.SetVersion(r.Version)
		return resp, nil
	}
}
