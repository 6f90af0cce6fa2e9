package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/storage/minfreespace"
	"github.com/quorate/quorate/protocol"
)

// consumer is the replica id in a consumer's fetch request.
const consumer = -1

// maxFetchWait bounds a long poll, whatever the client asks for.
const maxFetchWait = 5 * time.Minute

// pollTime returns how long a long poll lasts, given the client's max_wait.
func pollTime(millis int32) time.Duration {
	return min(time.Duration(max(millis, 0))*time.Millisecond, maxFetchWait)
}

// beginFetch answers Fetch (key 1), v4 to v18.
//
// It waits until min_bytes are available across all partitions, or max_wait has passed, or a
// partition has an error. The first batch is returned in full even above max_bytes (KIP-74). With
// isolation_level 1 it ends at the last stable offset, and lists the aborted transactions among the
// records.
//
// Replicas fetch on the cluster listener only; a client that claims to be a replica is refused.
//
//	v7   sessions (KIP-227); id 0 in the response means "none", as in Kafka
//	v10  topics with compression.type zstd (KIP-110)
//	v11  consumers read from a replica in their rack (KIP-392)
//	v12  DivergingEpoch for replicas (KIP-595)
//	v13  topic ids (KIP-516)
//	v16  the endpoints of leaders (KIP-951)
//	v18  a follower's high watermark (KIP-1166), which Quorate's brokers send in a tag of their own
func (a *fetchAPI) beginFetch(_ context.Context, s *Session, r *Request) Answer {
	arrived := time.Now()
	return func(ctx context.Context) (protocol.Response, error) {
		if r.Fetch == nil {
			return nil, fmt.Errorf("request with API key %d was decoded as %T", r.Key, r.Body)
		}
		if r.Fetch.Early { // otherwise the waits of a follower's queued fetches would add up
			r.Fetch.MaxWaitMillis = max(r.Fetch.MaxWaitMillis, 0) - int32(time.Since(arrived).Milliseconds())
		}
		img := a.images.Current()
		resp := a.meteredFetch(ctx, s, r.Fetch)
		a.quotas.makeLiftable(s, r, img, resp)
		return resp, nil
	}
}

// meteredFetch applies the client's quotas to a fetch.
func (a *fetchAPI) meteredFetch(ctx context.Context, s *Session, req *protocol.FetchRequest) *protocol.FetchResponse {
	bytes := a.quotas.meter(s, quota.Fetch)
	maxBytes, pause := bytes.fetchAllowance(min(int(req.MaxBytes), a.maxFetchBytes))
	if pause > 0 {
		return a.overdrawnFetch(s, req, pause)
	}
	resp := a.fetch(ctx, s, req, maxBytes)
	if bytes = a.quotas.meter(s, quota.Fetch); bytes.limited() { // the quota may have changed during the wait
		throttle(resp, min(bytes.charge(float64(resp.RecordsSize())), pauseStep))
	}
	throttle(resp, a.quotas.meter(s, quota.Request).chargeTime(waitingCost))
	return resp
}

// overdrawnFetch answers without any partitions, as Kafka does. A session still advances.
func (a *fetchAPI) overdrawnFetch(s *Session, req *protocol.FetchRequest, pause time.Duration) *protocol.FetchResponse {
	session, _, err := a.sessions.begin(readerOf(s), req)
	resp := &protocol.FetchResponse{ErrorCode: int16(protocol.CodeOf(err))}
	if req.SessionEpoch != initialSessionEpoch { // a new session needs a full response
		a.sessions.end(session, resp)
	}
	throttle(resp, pause)
	return resp
}

func (a *fetchAPI) fetch(ctx context.Context, s *Session, req *protocol.FetchRequest, maxBytes int) *protocol.FetchResponse {
	kind, listener := s.Kind, s.Listener
	if err := fetchRefused(kind, req); err != nil {
		return refusedFetch(req, err)
	}
	session, topics, err := a.sessions.begin(readerOf(s), req)
	if err != nil {
		return refusedFetch(req, err)
	}
	img := a.images.Current()
	f := fetching{api: a, access: a.auth.access(s, img), img: img, req: req, resp: &protocol.FetchResponse{}, hints: leaderHints{img: img, leaders: a.leaders, listener: listener}}
	f.examines = a.self.isLost() && !a.self.dismisses(s)
	if kind == Cluster {
		f.reader = &replica.Follower{ID: req.ReplicaID, Epoch: req.ReplicaEpoch}
		a.replicas.HearSpace(req.ReplicaID, minfreespace.Level(req.Space))
	} else {
		f.nearby = a.nearby(img, req.Rack, listener)
	}
	plan := replica.FetchPlan{
		MaxBytes:  maxBytes,
		MaxWait:   pollTime(req.MaxWaitMillis),
		Replica:   kind == Cluster,
		ReplicaID: req.ReplicaID,
	}
	if session != nil && session.id != 0 {
		f.session, plan.Watchlist, plan.More = session, session.watchlist, f.more
	}
	f.plan(topics)
	f.checkTerms()
	plan.Parts, plan.MinBytes = f.parts, f.minBytes()
	f.answer(a.replicas.Fetch(ctx, plan))
	a.sessions.end(session, f.resp)
	return f.resp
}

// fetchRefused returns the error that rejects the whole request, or nil.
func fetchRefused(kind Kind, req *protocol.FetchRequest) error {
	isReplica := req.ReplicaID != consumer
	if isReplica && kind != Cluster {
		return protocol.Errorf(protocol.ClusterAuthorizationFailed, "replica %d may fetch on the cluster listener only", req.ReplicaID)
	}
	if !isReplica && kind == Cluster {
		return protocol.Errorf(protocol.ClusterAuthorizationFailed, "consumers must fetch on a client listener")
	}
	return nil
}

// refusedFetch returns an error response. Before v7, only partitions have an error field.
func refusedFetch(req *protocol.FetchRequest, err error) *protocol.FetchResponse {
	code := int16(protocol.CodeOf(err))
	resp := &protocol.FetchResponse{ErrorCode: code}
	if req.Version >= 7 {
		return resp
	}
	for _, t := range req.Topics {
		out := protocol.FetchedTopic{Name: t.Name}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, protocol.NewFetchedPartition(p.Partition, code))
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// fetching holds the state of a fetch request in progress.
type fetching struct {
	access   access
	api      *fetchAPI
	img      *metadata.Image
	req      *protocol.FetchRequest
	session  *fetchSession     // nil unless the request is incremental
	reader   *replica.Follower // nil: a consumer
	nearby   []int32           // brokers in the consumer's rack
	resp     *protocol.FetchResponse
	hints    leaderHints
	parts    []replica.FetchPart
	places   []place // the position of each part in resp
	failed   bool
	examines bool // an operator reads what this broker has, although it has lost the cluster
}

type place struct{ topic, partition int }

// plan adds partitions to the fetch. Any that cannot be resolved fail immediately.
func (f *fetching) plan(topics []protocol.FetchTopic) {
	for i := range topics {
		in := &topics[i]
		ti := f.responseTopic(in)
		out := &f.resp.Topics[ti]
		out.Partitions = slices.Grow(out.Partitions, len(in.Partitions))
		topic, err := f.topic(in)
		code := int16(protocol.CodeOf(err))
		f.failed = f.failed || err != nil
		for pi := range in.Partitions {
			p := &in.Partitions[pi]
			out.Partitions = append(out.Partitions, protocol.NewFetchedPartition(p.Partition, code))
			if err != nil {
				continue
			}
			if f.reader == nil && !f.examines && f.api.self.checkContact(topic, p.Partition) != nil {
				out.Partitions[len(out.Partitions)-1].ErrorCode, f.failed = int16(errLost.Code), true
				continue
			}
			f.parts = append(f.parts, replica.FetchPart{TopicID: topic.ID, Partition: p.Partition, ReadRequest: f.read(in, p)})
			f.places = append(f.places, place{ti, len(out.Partitions) - 1})
		}
	}
}

// responseTopic returns the index of the response's entry for a topic. An incremental response continues its
// last entry if it can; a full response mirrors the request.
func (f *fetching) responseTopic(in *protocol.FetchTopic) int {
	last := len(f.resp.Topics) - 1
	if f.session != nil && last >= 0 && f.resp.Topics[last].Name == in.Name && f.resp.Topics[last].ID == in.ID {
		return last
	}
	f.resp.Topics = append(f.resp.Topics, protocol.FetchedTopic{Name: in.Name, ID: in.ID})
	return last + 1
}

// checkTerms adds the session's idle partitions if their results may differ from last time.
func (f *fetching) checkTerms() {
	if f.session == nil {
		return
	}
	terms := fetchTerms{
		version: f.req.Version, isolation: replica.Isolation(f.req.Isolation), host: f.access.client.Host, acls: f.img.ACLs(),
		follower: replica.Follower{ID: f.req.ReplicaID, Epoch: f.req.ReplicaEpoch}, lost: f.api.self.isLost(),
	}
	if len(f.nearby) > 0 {
		terms.nearby = fmt.Sprint(slices.Sorted(slices.Values(f.nearby)))
	}
	if f.reader != nil {
		terms.acls = nil // they do not apply to brokers
	}
	if terms != f.session.terms {
		f.session.terms = terms
		f.session.touchAll()
		f.plan(f.session.take())
	}
}

// more adds the session's partitions that have changed during the wait.
func (f *fetching) more() (parts []replica.FetchPart, failed bool) {
	had := len(f.parts)
	f.plan(f.session.take())
	return f.parts[had:], f.failed
}

func (f *fetching) topic(in *protocol.FetchTopic) (*metadata.Topic, error) {
	if f.req.Version >= 13 {
		if t, ok := f.img.TopicByID(in.ID); ok {
			return t, f.access.require(acl.Read, topicNamed(t.Name))
		}
		return nil, protocol.Errorf(protocol.UnknownTopicID, "no topic with this id")
	}
	if err := f.access.require(acl.Read, topicNamed(in.Name)); err != nil {
		return nil, err
	}
	if t, ok := f.img.Topic(in.Name); ok {
		return t, f.readable(t)
	}
	return nil, protocol.Errorf(protocol.UnknownTopicOrPartition, "no topic %q", in.Name)
}

// firstZstdFetch is the first version whose clients support zstd (KIP-110).
const firstZstdFetch = 10

// readable refuses a topic compressed with a codec that the client does not support.
func (f *fetching) readable(t *metadata.Topic) error {
	if f.req.Version >= firstZstdFetch || f.reader != nil {
		return nil
	}
	broker := f.api.self.config(f.img)
	if f.img.TopicConfig(t.Name, broker).CompressionType() != "zstd" {
		return nil
	}
	return protocol.Errorf(protocol.UnsupportedCompressionType, "topic %q has compression.type zstd, which Fetch v%d does not support", t.Name, f.req.Version)
}

func (f *fetching) read(t *protocol.FetchTopic, p *protocol.FetchPartition) replica.ReadRequest {
	var watched *replica.Watched
	var sent int64
	if f.session != nil {
		known := f.session.byKey[fetchKey{t.Name, t.ID, p.Partition}]
		if !f.req.Early || f.reader == nil { // the reader may have discarded what was sent
			known.sent = 0
		}
		watched, sent = known.watched, known.sent
	}
	return replica.ReadRequest{
		Watched:            watched,
		Offset:             p.Offset,
		Sent:               sent,
		MaxBytes:           int(max(p.MaxBytes, 0)),
		CurrentLeaderEpoch: p.CurrentLeaderEpoch,
		LastFetchedEpoch:   p.LastFetchedEpoch,
		DurableEnd:         p.DurableEnd,
		KnownMark:          p.KnownMark,
		PartitionEpoch:     p.PartitionEpoch,
		LogStart:           p.LogStart,
		Replica:            f.reader,
		Nearby:             f.nearby,
		Isolation:          replica.Isolation(f.req.Isolation),
	}
}

// minBytes returns the number of bytes to wait for. It is 0 if a partition has already failed,
// because errors are returned immediately. It is also 0 if a consumer requests no partitions, as it
// does when closing its session.
func (f *fetching) minBytes() int {
	if f.failed || len(f.parts) == 0 && f.reader == nil && f.session == nil {
		return 0
	}
	return int(max(f.req.MinBytes, 0))
}

func (f *fetching) answer(results []replica.FetchResult) {
	f.reauthorize(results)
	f.recheckContact(results)
	for i := range results {
		at := f.places[i]
		t := &f.resp.Topics[at.topic]
		f.fill(t, &t.Partitions[at.partition], &results[i])
	}
	f.resp.Brokers = f.hints.endpoints
}

// reauthorize withholds the results for topics that the client lost access to during a long poll.
func (f *fetching) reauthorize(results []replica.FetchResult) {
	f.access = f.access.in(f.api.images.Current())
	if f.access.img == f.img || !f.access.policy.Enabled {
		return
	}
	for i := range results {
		t, _ := f.img.TopicByID(f.parts[i].TopicID) // plan found the topic in this image
		if err := f.access.require(acl.Read, topicNamed(t.Name)); err != nil {
			if results[i].Records != nil {
				results[i].Records.Release()
			}
			results[i] = replica.FetchResult{Err: err}
		}
	}
}

// recheckContact sends a consumer on if this broker has lost the cluster during a long poll.
func (f *fetching) recheckContact(results []replica.FetchResult) {
	if f.reader != nil || !f.api.self.isLost() {
		return
	}
	for i := range results {
		if results[i].Records == nil && f.api.self.abandons(f.img.Partition(f.parts[i].TopicID, f.parts[i].Partition)) {
			results[i] = replica.FetchResult{Err: errLost}
		}
	}
}

func (f *fetching) fill(t *protocol.FetchedTopic, out *protocol.FetchedPartition, r *replica.FetchResult) {
	if r.Records != nil {
		out.Records = r.Records
	}
	if r.Err != nil {
		f.fail(t, out, r.Err)
		if out.ErrorCode == int16(protocol.OffsetOutOfRange) {
			out.LogStart = r.LogStart // where a follower starts over after a long absence
		}
		return
	}
	if r.Aborted != nil {
		out.Aborted = make([]protocol.AbortedTransaction, len(r.Aborted))
		for i, a := range r.Aborted {
			out.Aborted[i] = protocol.AbortedTransaction{ProducerID: a.ProducerID, First: a.First}
		}
	}
	out.HighWatermark, out.LastStable, out.LogStart = r.HighWatermark, r.LastStable, r.LogStart
	out.ReadFrom = r.ReadFrom
	if d := r.Diverging; d != nil {
		out.DivergingEpoch, out.DivergingEnd = d.Epoch, d.EndOffset
	}
}

func (f *fetching) fail(t *protocol.FetchedTopic, out *protocol.FetchedPartition, err error) {
	topic := t.Name
	if known, ok := f.img.TopicByID(t.ID); ok {
		topic = known.Name
	}
	code := protocol.CodeOf(err)
	if code == protocol.UnknownTopicOrPartition {
		if known, ok := f.img.Topic(topic); ok {
			code = protocol.CodeOf(f.api.self.notHere(known, out.Partition, err))
		}
	}
	if code == protocol.UnknownServerError {
		f.api.log.Error("fetch failed", "topic", topic, "partition", out.Partition, "error", err)
	}
	out.ErrorCode = int16(code)
	if code == protocol.NotLeaderOrFollower || code == protocol.FencedLeaderEpoch {
		f.hints.img = f.api.images.Current() // the leader may have changed during the wait
		out.Leader, out.LeaderEpoch = f.hints.leader(topic, out.Partition)
	}
}
