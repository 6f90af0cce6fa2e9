package observer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// stayPolls is the maximum number of idle polls at one source. Changing sources spreads the load over the members, and
	// gets the observer away from a member that is out of date without knowing it. That must happen within a session
	// timeout, because such a member may report a leader that has been replaced.
	stayPolls = 2
	// maxGraceDoublings bounds how far the time allowed for a response grows on a slow network.
	maxGraceDoublings = 4
	// warnInterval is how often an observer logs that it cannot follow the log.
	warnInterval = 30 * time.Second
)

// Reasons to leave a source.
var (
	errNoReplica = errors.New("it has no replica of the metadata log")
	errNoLeader  = errors.New("it does not know of a leader")
	errBehind    = errors.New("it is behind this node")
)

// ErrUnknownDisk is returned when the cluster has no record of the partitions in an observer's data
// directory. The broker would set them aside.
var ErrUnknownDisk = errors.New("this node has partitions, but the cluster does not know its data directory: the node was unregistered, or the metadata was restored from an older backup or lost. To keep the partitions, restore metadata that has this node; to give them up, move the data directory aside and start with cluster/join: true")

var errCannotEnter = errors.New("cannot prepare the data directory for the cluster's incarnation")

// fetcher is the state of the goroutine that asks the sources.
type fetcher struct {
	*Client
	sources  *sources
	download download
	known    logPoint // the furthest point that an accepted source has reported
	entered  bool     // Config.Enter has been called

	failures     int       // consecutive requests that failed or reached an unusable source
	timeouts     int       // requests that timed out since the last prompt response
	leaderSeenAt time.Time // when a source last named the leader
	fetchedAt    time.Time // when a fetch last succeeded
	warnedAt     time.Time // when the last warning was logged; zero after a successful fetch
}

func (f *fetcher) run(ctx context.Context) error {
	f.leaderSeenAt, f.fetchedAt = time.Now(), time.Now()
	for ctx.Err() == nil {
		begun := time.Now()
		id, ok := f.sources.next(f.memberBrokers(), f.knownBrokers, begun)
		if !ok {
			return errors.New("this observer knows no other broker: list one in cluster/peers")
		}
		err := f.follow(ctx, id)
		switch {
		case errors.Is(err, ErrReplaced), errors.Is(err, ErrUnknownDisk), errors.Is(err, errCannotEnter):
			return err
		case err == nil || ctx.Err() != nil:
			continue
		}
		f.download = download{}
		f.leave(id, err)
		f.failures++
		if f.failures > len(f.memberBrokers()) {
			sleep.For(ctx, f.shortWait()-time.Since(begun))
		}
	}
	return nil
}

// shortWait replaces PollWait where a quick answer matters, such as in the first request to a source.
func (f *fetcher) shortWait() time.Duration { return f.cfg.PollWait / 5 }

// follow fetches from one source until it is the next one's turn. It returns an error if the source is unusable.
func (f *fetcher) follow(ctx context.Context, id int32) error {
	until := time.Now().Add((stayPolls-1)*f.cfg.PollWait + rand.N(f.cfg.PollWait))
	for wait := f.shortWait(); time.Now().Before(until) || f.download.resume() != nil; wait = f.cfg.PollWait {
		if err := f.fetch(ctx, id, wait); err != nil {
			return err
		}
		f.failures, f.fetchedAt = 0, time.Now()
		if !f.warnedAt.IsZero() {
			f.warnedAt = time.Time{}
			f.log.Info("following the metadata log again", "source", id)
		}
	}
	return nil
}

// leave logs why a source was unusable. It forgets the leader only when no member has reported one for a while, so that
// a single member that is cut off does not disturb this broker.
func (f *fetcher) leave(id int32, reason error) {
	f.log.Debug("leaving a source of the metadata log", "source", id, "reason", reason)
	patience := 3 * f.cfg.PollWait
	if time.Since(f.leaderSeenAt) >= patience {
		f.forgetLeader()
	}
	if time.Since(f.fetchedAt) >= patience && time.Since(f.warnedAt) > warnInterval {
		f.warnedAt = time.Now()
		f.log.Warn("cannot follow the metadata log; retrying", "source", id, "reason", reason)
	}
}

// fetch makes one request, and applies the valid parts of the response.
func (f *fetcher) fetch(ctx context.Context, id int32, wait time.Duration) error {
	req := f.request(wait)
	resp, bulk, err := f.call(ctx, id, req)
	if err != nil {
		return err
	}
	if err := f.checkLog(req, resp); err != nil {
		f.addAddresses(resp.Addresses)
		return err
	}
	if err := f.enter(resp.View); err != nil {
		return err
	}
	if resp.Position > f.known.Position && (req.Position > 0 || resp.Piece != nil) {
		f.known = resp.logPoint
	}
	hasLeader := f.adopt(resp.View)
	if hasLeader {
		f.leaderSeenAt = time.Now()
	}
	if err := f.deliver(req.Position, resp.Piece, bulk); err != nil {
		return err
	}
	switch {
	case resp.Position < req.Position || req.Position == 0 && resp.Piece == nil:
		return errBehind
	case !hasLeader && f.download.resume() == nil: // a snapshot is worth finishing: all of it is committed
		return errNoLeader
	}
	return nil
}

func (f *fetcher) request(wait time.Duration) fetchRequest {
	f.mu.Lock()
	defer f.mu.Unlock()
	req := fetchRequest{
		Cluster: f.cfg.ClusterID, Broker: f.cfg.BrokerID, Position: f.backlog.end,
		Term: f.view.Term, Leader: f.view.Leader, Wait: wait, Resume: f.download.resume(),
	}
	if f.backlog.full() { // the Loader is busy, but heartbeats still have to find the leader
		req.ViewOnly, req.Wait = true, f.shortWait()
	}
	return req
}

// call sends a request. The time allowed for the response doubles whenever every member has
// exceeded it, because then the network is slow rather than the source silent.
func (f *fetcher) call(ctx context.Context, id int32, req fetchRequest) (resp fetchResponse, bulk []byte, err error) {
	doublings := min(f.timeouts/max(len(f.memberBrokers()), 1), maxGraceDoublings)
	ctx, cancel := context.WithTimeout(ctx, req.Wait+f.cfg.PollWait<<doublings)
	defer cancel()
	begun := time.Now()
	bulk, err = f.peers.Call(ctx, id, fetchLane, fetchCall, req, &resp)
	if err == nil && resp.Observer {
		f.addAddresses(resp.Addresses)
		err = errNoReplica
	}
	if err != nil {
		if ctx.Err() != nil {
			f.timeouts++
		}
		f.sources.failed(id, ctx.Err() != nil, time.Now())
		return resp, nil, err
	}
	if time.Since(begun) < req.Wait+f.cfg.PollWait && resp.Leader != consensus.NoLeader {
		f.timeouts = 0
	}
	if resp.Leader != consensus.NoLeader {
		f.sources.answered(id)
	} else { // it may be a leftover of an earlier membership
		f.sources.failed(id, false, time.Now())
	}
	return resp, bulk, nil
}

// checkLog keeps the observer from reading the wrong log. It returns the fatal ErrReplaced or ErrUnknownDisk only if the
// source certainly has the cluster's current log. Any other source may be a former member, or behind.
func (f *fetcher) checkLog(req fetchRequest, resp fetchResponse) error {
	switch {
	case !resp.sameLog(f.known) && resp.Leader != consensus.NoLeader:
		return ErrReplaced
	case !resp.sameLog(f.known):
		return errors.New("it has another metadata log")
	case req.Position > 0 || !f.cfg.HasPartitions || resp.Registered >= cmp.Or(f.cfg.FirstReplicaID, f.cfg.ReplicaID):
		return nil
	case resp.Leads:
		return ErrUnknownDisk
	}
	return errors.New("it does not know this node")
}

// enter calls Config.Enter once, with the incarnation of the first source that has a leader. A source without a leader may
// be left over from an earlier incarnation.
func (f *fetcher) enter(view View) error {
	if f.entered || f.cfg.Enter == nil || view.Leader == consensus.NoLeader {
		return nil
	}
	if err := f.cfg.Enter(view.Generation.Incarnation); err != nil {
		return fmt.Errorf("%w: %w", errCannotEnter, err)
	}
	f.entered = true
	return nil
}

// deliver passes a response's entries or snapshot on to the Loader.
func (f *fetcher) deliver(position uint64, at *piece, bulk []byte) error {
	if at == nil {
		entries, err := decodeEntries(position, bulk)
		f.enqueue(nil, entries)
		return err
	}
	if at.Index <= position {
		return fmt.Errorf("its snapshot at %d is not ahead of position %d", at.Index, position)
	}
	whole, err := f.download.add(*at, bulk)
	f.enqueue(whole, nil)
	return err
}
