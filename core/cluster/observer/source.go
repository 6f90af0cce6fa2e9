package observer

import (
	"context"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// maxWait bounds how long a source holds a request.
const maxWait = 10 * time.Second

// Replica is the part of consensus.Client that a Source uses.
type Replica interface {
	Describe() consensus.Description
	LeaderFor(consensus.GroupID) (consensus.Leadership, <-chan struct{})
	ReadIndex(context.Context, consensus.GroupID) (index, term uint64, err error)
}

// SourceConfig connects a Source to its broker. None of the functions may block.
type SourceConfig struct {
	ClusterID string
	ReplicaID uint64
	Replica   Replica
	Tail      *metadata.Tail
	// Members returns the membership that this broker saw last.
	Members func() consensus.Membership
	// Generation returns the generation that this broker runs; ok is false on an observer.
	Generation func() (g Generation, ok bool)
	// Vacancy returns View.Vacancy for these members.
	Vacancy func([]consensus.Member) bool
}

// Source serves the metadata log to observers. It keeps nothing per observer, and a fetch never
// reaches the plugin. It is safe for concurrent use.
type Source struct {
	cfg       SourceConfig
	snapshots snapshotCache
}

// NewSource returns a source, and registers its handlers in calls.
func NewSource(cfg SourceConfig, calls interbroker.Calls) *Source {
	s := &Source{cfg: cfg}
	interbroker.HandleBulk(calls, fetchCall, s.fetch)
	interbroker.Handle(calls, readIndexCall, s.readIndex)
	return s
}

// View returns what this broker knows of the log; ok is false on an observer.
func (s *Source) View() (v View, ok bool) {
	before, _ := s.cfg.Generation()
	lead, _ := s.cfg.Replica.LeaderFor(consensus.Metadata)
	// Read the members before the generation. A switch waits for every member, so a node that finds itself among them
	// also gets the generation that it has to run.
	members := s.cfg.Members()
	v = View{Term: lead.Term, ConfigIndex: members.ConfigIndex, Members: members.Members, Addresses: map[int32]string{}}
	v.Generation, ok = s.cfg.Generation()
	v.Vacancy = s.cfg.Vacancy(v.Members)
	v.OnStore = s.cfg.Replica.Describe().OnStore()
	settled := v.Generation == before // otherwise the term may be the previous generation's
	if settled && slices.ContainsFunc(v.Members, func(m consensus.Member) bool { return m.ReplicaID == lead.Leader }) {
		v.Leader = lead.Leader
	}
	img, _ := s.cfg.Tail.Image()
	for _, m := range v.Members {
		if b, registered := img.Broker(m.BrokerID); registered && b.Cluster.Host != "" {
			v.Addresses[b.ID] = net.JoinHostPort(b.Cluster.Host, strconv.Itoa(int(b.Cluster.Port)))
		}
	}
	return v, ok
}

func (s *Source) fetch(ctx context.Context, req fetchRequest) (resp fetchResponse, bulk []byte, err error) {
	if req.Cluster != s.cfg.ClusterID {
		return resp, nil, protocol.Errorf(protocol.InconsistentClusterID, "this is cluster %q, not %q", s.cfg.ClusterID, req.Cluster)
	}
	if _, member := s.cfg.Generation(); member {
		s.await(ctx, req)
	}
	view, member := s.View()
	if !member {
		return fetchResponse{Addresses: view.Addresses, Observer: true}, nil, nil
	}
	img, _ := s.cfg.Tail.Image()
	resp = fetchResponse{View: view, Position: img.Index, Epoch: img.NextBrokerEpoch}
	resp.Leads = view.Leader == s.cfg.ReplicaID && img.Term == view.Term
	if b, ok := img.Broker(req.Broker); ok {
		resp.Registered = b.Replica
	}
	if req.ViewOnly || !hasNews(img, view.Term, req) {
		return resp, nil, nil
	}
	if req.Position > 0 && req.Resume == nil {
		if entries, ok := s.cfg.Tail.After(req.Position, pieceBytes); ok {
			return resp, encodeEntries(entries), nil
		}
	}
	resp.Piece, bulk, err = s.snapshots.read(s.cfg.Tail, req.Position, req.Resume)
	return resp, bulk, err
}

// hasNews reports whether img has anything to send to the observer. A new observer gets nothing while this member is still
// replaying earlier terms, because it could mistake the rest of an import for a replaced log.
func hasNews(img *metadata.Image, term uint64, req fetchRequest) bool {
	return img.Index > req.Position && (req.Position > 0 || img.Term >= term)
}

// await holds a fetch until there are new entries, the leadership changes or req.Wait has passed.
func (s *Source) await(ctx context.Context, req fetchRequest) {
	lead, changed := s.cfg.Replica.LeaderFor(consensus.Metadata)
	if lead.Leader != consensus.NoLeader && (lead.Term != req.Term || lead.Leader != req.Leader) {
		return
	}
	timer := time.NewTimer(min(req.Wait, maxWait))
	defer timer.Stop()
	for {
		img, newer := s.cfg.Tail.Image()
		if !req.ViewOnly && hasNews(img, lead.Term, req) {
			return
		}
		select {
		case <-newer:
		case <-changed:
			return
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

type readIndexResponse struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
}

func (s *Source) readIndex(ctx context.Context, _ struct{}) (resp readIndexResponse, err error) {
	if _, member := s.cfg.Generation(); !member {
		return resp, protocol.Errorf(protocol.NotLeaderOrFollower, "this broker has no replica of the metadata log")
	}
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	resp.Index, resp.Term, err = s.cfg.Replica.ReadIndex(ctx, consensus.Metadata)
	return resp, err
}

// Ask returns a member's View, for a broker that does not follow the log through a Client.
func Ask(ctx context.Context, peers interbroker.Caller, member int32, clusterID string) (View, error) {
	var resp fetchResponse
	if _, err := peers.Call(ctx, member, fetchLane, fetchCall, fetchRequest{Cluster: clusterID, Broker: -1, ViewOnly: true}, &resp); err != nil {
		return View{}, err
	}
	if resp.Observer {
		return View{}, errNoReplica
	}
	return resp.View, nil
}
