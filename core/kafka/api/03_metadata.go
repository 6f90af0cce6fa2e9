package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

// autoCreateTimeout bounds how long a Metadata request waits for the topics it creates.
const autoCreateTimeout = 5 * time.Second

// metadata answers Metadata (key 3), v0 to v13.
//
//	v0   an empty list of topics means all; from v1, a null list does
//	v4   allow_auto_topic_creation
//	v10  topic ids (KIP-516), v12 looks topics up by id
//	v13  an error of the whole request (KIP-1102), which a broker never has; see lost.go
//
// A partition without a leader is reported with leader -1 and its last epoch. Quorate's own tools ask for more in a
// tagged field: see package logletstatus.
func (a *metadataAPI) metadata(ctx context.Context, s *Session, req *kmsg.MetadataRequest) (*kmsg.MetadataResponse, error) {
	resp := kmsg.NewPtrMetadataResponse()
	asksToCreate := req.Version < 4 || req.AllowAutoTopicCreation
	creates := asksToCreate && a.self.config(a.images.Current()).Bool("auto.create.topics.enable")
	dismissed := a.self.dismisses(s)
	if creates && !dismissed {
		throttle(resp, a.autoCreate(ctx, s, req))
	}
	img := a.images.Current()
	c := a.auth.access(s, img)
	resp.ClusterID = &img.ClusterID
	resp.ControllerID = a.controllerID(img)
	resp.AuthorizedOperations = c.operations(req.IncludeClusterAuthorizedOperations, acl.TheCluster)
	resp.Brokers = metadataBrokers(listedBrokers(sortedBrokers(img), s.Listener), s.Listener)
	if everyTopic(req) {
		for _, t := range sortedTopics(img) {
			if !c.hides(t.Name) {
				resp.Topics = append(resp.Topics, a.describeTopic(img, t, s.Listener, req.Version))
			}
		}
	} else {
		resp.Topics = make([]kmsg.MetadataResponseTopic, 0, len(req.Topics))
		for _, t := range req.Topics {
			resp.Topics = append(resp.Topics, a.askedTopic(c, &t, s.Listener, req.Version, creates))
		}
	}
	for i := range resp.Topics {
		if t := &resp.Topics[i]; t.ErrorCode != topicDenied && t.ErrorCode != int16(protocol.UnknownTopicID) {
			t.AuthorizedOperations = c.operations(req.IncludeTopicAuthorizedOperations, topicNamed(*t.Topic))
		}
	}
	if dismissed {
		a.self.withdraw(resp, img, s.Listener)
	}
	if len(resp.Brokers) == 0 && s.Kind == Client {
		return nil, errNoBrokers
	}
	if logletstatus.Requested(req) {
		a.attachReplication(c, s.Listener, req, resp)
	}
	return resp, nil
}

// errNoBrokers closes the connection of a client to which no broker can be named, so that it keeps those that it knows.
var errNoBrokers = errors.New("no registered broker has a listener of this name")

// listedBrokers returns the brokers that a client of a listener is told of: the unfenced ones that have the listener, or else
// the fenced ones, which may be back soon. All are fenced while a whole cluster stops. An empty list would make librdkafka
// forget every broker, and it does not always bootstrap again.
func listedBrokers(brokers []*metadata.Broker, listener string) []*metadata.Broker {
	var alive, fenced []*metadata.Broker
	for _, b := range brokers {
		if _, ok := endpointFor(b, listener); !ok {
			continue
		}
		if b.Fenced {
			fenced = append(fenced, b)
		} else {
			alive = append(alive, b)
		}
	}
	if len(alive) == 0 {
		return fenced
	}
	return alive
}

func metadataBrokers(brokers []*metadata.Broker, listener string) (out []kmsg.MetadataResponseBroker) {
	for _, b := range brokers {
		if e, ok := endpointFor(b, listener); ok {
			out = append(out, kmsg.MetadataResponseBroker{NodeID: e.ID, Host: e.Host, Port: e.Port, Rack: e.Rack})
		}
	}
	return out
}

func everyTopic(req *kmsg.MetadataRequest) bool {
	return req.Topics == nil || req.Version == 0 && len(req.Topics) == 0
}

func (a *metadataAPI) askedTopic(c access, asked *kmsg.MetadataRequestTopic, listener string, version int16, creates bool) kmsg.MetadataResponseTopic {
	t, code := findAsked(c, asked, creates)
	if code == protocol.None {
		return a.describeTopic(c.img, t, listener, version)
	}
	out := kmsg.MetadataResponseTopic{ErrorCode: int16(code), Topic: asked.Topic, AuthorizedOperations: notComputed}
	if asked.Topic == nil {
		out.TopicID = asked.TopicID
		if version < 12 {
			out.Topic = new("")
		}
	}
	return out
}

func findAsked(c access, asked *kmsg.MetadataRequestTopic, creates bool) (*metadata.Topic, protocol.ErrorCode) {
	name := asked.Topic
	if name == nil {
		t, ok := c.img.TopicByID(asked.TopicID)
		if !ok {
			return nil, protocol.UnknownTopicID
		}
		name = &t.Name
	}
	t, code := c.findTopic(*name)
	if code == protocol.UnknownTopicOrPartition && creates && c.deniesCreating(*name) {
		return nil, protocol.TopicAuthorizationFailed
	}
	return t, code
}

func (a *metadataAPI) describeTopic(img *metadata.Image, t *metadata.Topic, listener string, version int16) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic = &t.Name
	out.TopicID = t.ID
	out.IsInternal = settings.IsInternalTopic(t.Name)
	out.AuthorizedOperations = notComputed
	for i, p := range t.Partitions {
		part := kmsg.NewMetadataResponseTopicPartition()
		part.Partition = int32(i)
		part.Leader, part.LeaderEpoch = a.leaders(t.ID, int32(i), p)
		part.Replicas, part.ISR = p.Replicas, withLeader(p, part.Leader)
		part.OfflineReplicas = offline(img, p.Replicas)
		if part.Leader == metadata.NoLeader {
			part.ErrorCode = int16(protocol.LeaderNotAvailable)
		} else if _, ok := endpointOf(img, part.Leader, listener); !ok {
			part.Leader = metadata.NoLeader
			part.ErrorCode = int16(leaderUnreachable(version))
		}
		out.Partitions = append(out.Partitions, part)
	}
	return out
}

// leaderUnreachable is the error for a leader without an endpoint on the
// client's listener; clients before Metadata v6 do not know the precise one.
func leaderUnreachable(version int16) protocol.ErrorCode {
	if version >= 6 {
		return protocol.ListenerNotFound
	}
	return protocol.LeaderNotAvailable
}

func offline(img *metadata.Image, replicas []int32) []int32 {
	out := []int32{}
	for _, id := range replicas {
		if b, ok := img.Broker(id); !ok || b.Fenced {
			out = append(out, id)
		}
	}
	return out
}

func aliveBrokers(img *metadata.Image) []*metadata.Broker {
	return slices.DeleteFunc(sortedBrokers(img), func(b *metadata.Broker) bool { return b.Fenced })
}

func sortedBrokers(img *metadata.Image) []*metadata.Broker {
	return slices.SortedFunc(img.Brokers(), byID)
}

func byID(a, b *metadata.Broker) int { return cmp.Compare(a.ID, b.ID) }

func sortedTopics(img *metadata.Image) []*metadata.Topic {
	var out []*metadata.Topic
	for t := range img.Topics() {
		out = append(out, t)
	}
	slices.SortFunc(out, func(a, b *metadata.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// controllerID names the active controller to clients, or -1 if it is not known or not alive.
// Clients may send it controller requests, but need not: every broker forwards.
func (a *metadataAPI) controllerID(img *metadata.Image) int32 {
	id, ok := a.controller.Leader()
	if !ok {
		return -1
	}
	if b, registered := img.Broker(id); !registered || b.Fenced {
		return -1
	}
	return id
}

// autoCreate creates the missing topics that the client may create, and returns the client's pause
// (KIP-599). After a failure the topic is still unknown, which makes clients retry.
func (a *metadataAPI) autoCreate(ctx context.Context, s *Session, req *kmsg.MetadataRequest) time.Duration {
	c, m := a.auth.access(s, a.images.Current()), a.quotas.mutations(s, true)
	var missing []kmsg.CreateTopicsRequestTopic
	for _, t := range req.Topics {
		if _, code := findAsked(c, &t, true); code == protocol.UnknownTopicOrPartition {
			missing = append(missing, a.creator.newTopic(*t.Topic))
		}
	}
	if len(missing) == 0 {
		return 0
	}
	begun := time.Now()
	missing = a.creator.withoutMirrored(ctx, missing)
	throttleMillis, err := a.creator.createMissing(ctx, slices.DeleteFunc(missing, m.refusesNew))
	noteWait(ctx, time.Since(begun))
	if err != nil {
		if log, ok := a.quiet.Allow(a.log, "auto-create"); ok {
			log.Warn("cannot auto-create topics", "topics", len(missing), "error", err)
		}
		m.failed(err)
	}
	m.settle() // no pause, which would also block produce and fetch requests on this connection
	return time.Duration(throttleMillis) * time.Millisecond
}
