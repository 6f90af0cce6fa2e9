package stalediskguard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// rig runs Enter for node 1 against stub peers, over pipes. At first it describes a restart in a healthy cluster of three.
type rig struct {
	t      *testing.T
	cfg    Config
	local  Local
	stored state // the identity file before the start

	peers   map[string]*hello // by address; any other address refuses connections
	late    []string          // these addresses also refuse for the first half of Config.Patience
	begun   time.Time
	leader  int32
	diskErr error // what Found and Join return

	mu     sync.Mutex
	own    interbroker.Calls // what node 1 answers at its address, or nil
	events []string
}

func withRig(t *testing.T, name string, f func(*rig)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { f(newRig(t)) }) })
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, peers: map[string]*hello{}, begun: time.Now(), leader: 2}
	r.cfg = Config{FS: disktest.New(), DataDir: "/data", Bind: "one:1", Advertise: "one:1", Patience: time.Second}
	r.cfg.BrokerID, r.cfg.ClusterID, r.cfg.Peers = 1, "test", map[int32]string{1: "one:1", 2: "two:1", 3: "three:1"}
	r.cfg.Interbroker = interbroker.DefaultConfig()
	r.cfg.Interbroker.Dial, r.cfg.ListenEarly = r.dial, r.listenEarly
	r.local = Local{Replica: 1, Incarnation: "f-1", Backend: "raft", LogPosition: fixedPosition(20)}
	self := helloOf(1)
	r.stored = state{
		Version: fileVersion, Node: 1, Directory: self.Directory, origin: self.origin, Replica: 1, History: dirStateAfter(1, true).History,
		Position: self.Position, StoredBy: "raft", LogPosition: 20, Members: threeVoters, Address: "one:1",
		Peers: map[int32]dirState{2: helloOf(2).dirState},
	}
	for _, node := range []int32{2, 3} {
		peer := helloOf(node)
		peer.Address, peer.Running, peer.Led, peer.Seen = r.cfg.Peers[node], true, true, dirStateAfter(1, true)
		r.peers[peer.Address] = &peer
	}
	return r
}

// enter starts the node, and describes what happened in order.
func (r *rig) enter() string {
	f, err := openFile(r.cfg.FS, r.cfg.DataDir)
	f.update(func(s *state) { *s = r.stored })
	must.NoError(r.t, err, f.save(r.t.Context()))
	ctx, cancel := context.WithTimeout(r.t.Context(), 25*r.cfg.Patience)
	defer cancel()
	k, err := Enter(ctx, r.cfg, r, r.local, slog.New(slog.DiscardHandler))
	r.t.Log("Enter returned", err)
	switch _, restarts := errors.AsType[*RestartError](err); {
	case err == nil:
		k.Close(ctx)
		s, err := readState(r.cfg.FS, f.path)
		must.NoError(r.t, err)
		r.record(fmt.Sprintf("runs replica %d of %s", s.Replica, s.Incarnation))
	case restarts:
		r.record("starts again")
	case errors.Is(err, ErrRefused):
		r.record("refused")
	case ctx.Err() != nil:
		r.record("waits")
	default:
		r.record("fails")
	}
	return strings.Join(r.events, ", ")
}

func (r *rig) record(event string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, event)
}

func (r *rig) Found(string) error {
	r.record("founds")
	return r.diskErr
}

func (r *rig) Join(membership.Admission) error {
	r.record("sets logs aside")
	return r.diskErr
}

func (r *rig) CanRun(context.Context, observer.Generation) error { return nil }

func (r *rig) listenEarly(_ context.Context, calls interbroker.Calls) (EarlyListener, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.own = calls
	return nil, nil
}

func (r *rig) dial(_ context.Context, address string) (net.Conn, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	calls, starting := r.own, slices.Contains(r.late, address) && time.Since(r.begun) < r.cfg.Patience/2
	if peer := r.peers[address]; peer != nil && !starting {
		calls = r.callsOf(*peer)
	} else if address != r.cfg.Advertise || calls == nil {
		return nil, syscall.ECONNREFUSED
	}
	client, server := net.Pipe()
	go r.serve(server, calls)
	return client, nil
}

func (r *rig) callsOf(peer hello) interbroker.Calls {
	calls, generation := interbroker.Calls{}, observer.Generation{Backend: "raft", Incarnation: peer.Incarnation}
	interbroker.Handle(calls, greetCall, func(context.Context, hello) (hello, error) { return peer, nil })
	interbroker.Handle(calls, foundCall, func(_ context.Context, p proposal) (vote, error) {
		return vote{acceptor{}.after(p), peer.Directory}, nil
	})
	interbroker.Handle(calls, "observer.fetch", func(context.Context, struct{}) (observer.View, error) {
		return observer.View{Generation: generation}, nil
	})
	interbroker.Handle(calls, "members.admit", func(context.Context, struct{}) (membership.Admission, error) {
		r.record("admitted")
		return membership.Admission{Replica: 4, Generation: generation}, nil
	})
	return calls
}

func (r *rig) serve(conn net.Conn, calls interbroker.Calls) {
	defer conn.Close()
	for {
		frame, err := protocol.ReadRequestFrame(conn, func(int16, int16, int) error { return nil })
		if err != nil {
			return
		}
		header, body, headerErr := protocol.ParseHeader(frame)
		req, err := protocol.ParseRequest(header, body)
		var resp kmsg.Response
		switch req := req.(type) {
		case *kmsg.EnvelopeRequest:
			resp = calls.Answer(r.t.Context(), req)
		case *kmsg.DescribeClusterRequest:
			resp = r.describeCluster()
		default:
			r.t.Errorf("unexpected request %T: %v", req, errors.Join(headerErr, err))
			return
		}
		resp.SetVersion(header.Version)
		if _, err := conn.Write(protocol.AppendResponse(nil, header, resp)); err != nil {
			return
		}
	}
}

func (r *rig) describeCluster() *kmsg.DescribeClusterResponse {
	resp := &kmsg.DescribeClusterResponse{ClusterID: "test", ControllerID: r.leader}
	resp.Brokers = []kmsg.DescribeClusterResponseBroker{{NodeID: 1, Host: "one", Port: 1}, {NodeID: 2, Host: "two", Port: 1}}
	controller.SetServedLevel(resp, metadata.Empty())
	return resp
}
