package httpserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
)

const (
	// statusWait bounds the plugin calls for one status request.
	statusWait = 2 * time.Second
	// changeWait bounds a change of membership or leadership.
	changeWait = 30 * time.Second
	// maxChangeBytes bounds the body of a change request.
	maxChangeBytes = 64 << 10
)

// consensusAPI serves the routes under /consensus.
type consensusAPI struct {
	node    int32
	client  consensus.Client
	applied func() uint64 // this node's applied index in the metadata log
	reserve func(context.Context, consensus.Member) error
	chain   Chain // may be nil
	log     *slog.Logger
}

// TransferRequest is the body of POST /consensus/transfer-leader.
type TransferRequest struct {
	To uint64 `json:"to"` // replica id; 0 = the most up-to-date voter
}

// MembersRequest is the body of POST /consensus/members.
type MembersRequest struct {
	ConfigIndex uint64         `json:"config_index"` // index of the configuration that the caller last read
	Changes     []MemberChange `json:"changes"`
}

// MemberChange is a single membership change.
type MemberChange struct {
	Op string `json:"op"` // add, promote, demote, remove or set-address
	Member
}

// ConsensusError is the body of every non-200 response.
type ConsensusError struct {
	Message string `json:"error"`
	// Code is one of not-leader, stale-config, pending, unsupported, invalid,
	// unavailable, uncertain, unauthenticated, forbidden or failed.
	Code   string `json:"code"`
	Leader uint64 `json:"leader,omitempty"` // set with not-leader, if known
}

func (c *consensusAPI) register(mux *http.ServeMux) {
	mux.HandleFunc("GET /consensus", func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), statusWait)
		defer cancel()
		c.answer(w, http.StatusOK, c.status(ctx))
	})
	mux.HandleFunc("POST /consensus/transfer-leader", change(c, c.transfer))
	mux.HandleFunc("POST /consensus/members", change(c, c.changeMembers))
}

// change wraps do in a handler. It requires the JSON content type, which a web page cannot send
// without a CORS preflight.
func change[Req any](c *consensusAPI, do func(context.Context, Req) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var req Req
		body := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxChangeBytes))
		body.DisallowUnknownFields()
		err := body.Decode(&req)
		if r.Header.Get("Content-Type") != "application/json" {
			err = errors.New("the content type must be application/json")
		}
		if err != nil {
			c.answer(w, http.StatusBadRequest, ConsensusError{Message: err.Error(), Code: "invalid"})
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), changeWait)
		defer cancel()
		done, err := do(ctx, req)
		if err != nil {
			status, e := c.failure(err)
			c.answer(w, status, e)
			return
		}
		c.answer(w, http.StatusOK, done)
	}
}

func (c *consensusAPI) transfer(ctx context.Context, req TransferRequest) (any, error) {
	c.log.Info("metadata log leadership transfer requested", "to", req.To)
	if err := c.client.TransferLeadership(ctx, consensus.Metadata, req.To); err != nil {
		return nil, err
	}
	return c.status(ctx), nil
}

func (c *consensusAPI) changeMembers(ctx context.Context, req MembersRequest) (any, error) {
	var changes []consensus.Change
	for _, m := range req.Changes {
		op, ok := ops[m.Op]
		if !ok {
			return nil, fmt.Errorf("%w: op %q is not add, promote, demote, remove or set-address", consensus.ErrInvalidArgument, m.Op)
		}
		changes = append(changes, consensus.Change{Op: op, Member: consensus.Member{
			ReplicaID: m.Replica, BrokerID: m.Broker, Address: m.Address,
		}})
	}
	if len(changes) == 0 {
		return nil, fmt.Errorf("%w: no changes", consensus.ErrInvalidArgument)
	}
	if err := c.reserveNew(ctx, req.ConfigIndex, changes); err != nil {
		return nil, err
	}
	c.log.Info("metadata log membership change requested", "config_index", req.ConfigIndex, "changes", req.Changes)
	members, err := c.client.ChangeMembers(ctx, consensus.Metadata, req.ConfigIndex, changes)
	if err != nil {
		return nil, err
	}
	return configuration(members), nil
}

// reserveNew reserves the ids of the replicas being added. If the backend is going to refuse the
// change, no id is consumed and the backend reports the error, because its message is clearer.
func (c *consensusAPI) reserveNew(ctx context.Context, configIndex uint64, changes []consensus.Change) error {
	members, err := c.client.Members(ctx, consensus.Metadata)
	if err != nil {
		return err
	}
	lead, _ := c.client.LeaderFor(consensus.Metadata)
	if lead.Role != consensus.LeaderReady || members.ConfigIndex != configIndex {
		return nil
	}
	for _, change := range changes {
		known := slices.ContainsFunc(members.Members, func(m consensus.Member) bool { return m.ReplicaID == change.Member.ReplicaID })
		if change.Op != consensus.AddLearner || change.Member.ReplicaID == 0 || known {
			continue
		}
		if err := c.reserve(ctx, change.Member); err != nil {
			return err
		}
	}
	return nil
}

var ops = map[string]consensus.ChangeOp{
	"add": consensus.AddLearner, "promote": consensus.Promote, "demote": consensus.Demote,
	"remove": consensus.Remove, "set-address": consensus.SetAddress,
}

// failure converts err to a response status and body.
func (c *consensusAPI) failure(err error) (int, ConsensusError) {
	for _, f := range []struct {
		err    error
		status int
		code   string
	}{
		{consensus.ErrNotLeader, http.StatusConflict, "not-leader"},
		{consensus.ErrStaleConfig, http.StatusConflict, "stale-config"},
		{consensus.ErrConfigPending, http.StatusConflict, "pending"},
		{consensus.ErrTransferPending, http.StatusConflict, "pending"},
		{consensus.ErrUnsupported, http.StatusNotImplemented, "unsupported"},
		{consensus.ErrInvalidArgument, http.StatusBadRequest, "invalid"},
		{consensus.ErrTimeout, http.StatusGatewayTimeout, "uncertain"},
		{context.DeadlineExceeded, http.StatusGatewayTimeout, "uncertain"},
		{consensus.ErrLeadershipLost, http.StatusGatewayTimeout, "uncertain"},
		{consensus.ErrUnavailable, http.StatusServiceUnavailable, "unavailable"},
		{consensus.ErrNoQuorum, http.StatusServiceUnavailable, "unavailable"},
	} {
		if !errors.Is(err, f.err) {
			continue
		}
		e := ConsensusError{Message: err.Error(), Code: f.code}
		if f.code == "not-leader" {
			l, _ := c.client.LeaderFor(consensus.Metadata)
			e.Leader = l.Leader
		}
		return f.status, e
	}
	return http.StatusInternalServerError, ConsensusError{Message: err.Error(), Code: "failed"}
}

func (c *consensusAPI) answer(w http.ResponseWriter, status int, value any) {
	if err := answerJSON(w, status, value); err != nil {
		c.log.Error("cannot encode a response", "error", err)
	}
}

// answerJSON responds with value. It fails only if value cannot be encoded.
func answerJSON(w http.ResponseWriter, status int, value any) error {
	body, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		status, body = http.StatusInternalServerError, []byte("{}")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(append(body, '\n')) // fails only if the client has disconnected
	return err
}
