package repair

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
)

// VouchCall is the name of the call that Repairer.Vouch answers.
const VouchCall = "repair.vouch"

const (
	// vouchTime is how long one call reads.
	vouchTime = time.Second
	// offerLease is how long repairs count on a spare after its broker has last asked.
	offerLease = time.Minute
	// maxOffers limits the spares that one repair uses.
	maxOffers = 16
)

var errEnough = errors.New("the call has read enough")

// VouchRequest asks a replica in sync to check the offsets [From, To) on its disk, and offers a spare for its repair.
type VouchRequest struct {
	ID        ID
	From, To  int64
	Committed int64 // the spare's high watermark
	Epoch     int32 // see quarantine.Spare.LeaderEpoch
	Broker    int32
	Spare     string
}

// VouchResponse says that the replica is intact before Next, unless it is Damaged or Unclean.
type VouchResponse struct {
	Next, To int64 // To is the request's, or the log's end if that is lower
	Blank    int64 // how many offsets just before Next may have been skipped
	Damaged  bool
	Unclean  bool // an unclean election has followed the request's Epoch, so offsets prove nothing
}

// Vouch answers VouchCall.
func (r *Repairer) Vouch(ctx context.Context, req VouchRequest) (VouchResponse, error) {
	own, ok := r.broker.Replica(req.ID)
	if ok && own.UncleanEpoch > req.Epoch { // decided here, because the caller's metadata may be older than this log
		return VouchResponse{Unclean: true}, nil
	}
	if !ok || !slices.Contains(own.InSync, r.cfg.BrokerID) || own.Log.End() < req.Committed {
		return VouchResponse{}, protocol.Errorf(protocol.ReplicaNotAvailable, "its replica is not in sync")
	}
	resp, began := VouchResponse{Next: req.From, To: min(req.To, own.Log.End())}, time.Now()
	if len(own.Log.Damage()) == 0 {
		err := r.scrub(own, req.From, resp.To, func(step log.Scrubbed) error {
			if resp.Next, resp.Blank = step.Offset, step.Blank; step.Blank > 0 || time.Since(began) >= vouchTime {
				return errEnough
			}
			return ctx.Err()
		})
		if err == nil {
			resp.Next = resp.To
		} else if !errors.Is(err, errEnough) {
			return resp, err
		}
	}
	if resp.Damaged = len(own.Log.Damage()) > 0; resp.Damaged {
		r.accept(req.ID, holder{req.Broker, req.Spare})
	}
	return resp, own.Log.Err() // a scrub ends early if the log is closed
}

// An offer is a spare that a repair may read.
type offer struct {
	holder
	renewed time.Time
}

// accept records or renews an offer.
func (r *Repairer) accept(id ID, spare holder) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.cases[id]
	if c == nil {
		return
	}
	if i := slices.Index(c.spares(), spare); i >= 0 {
		c.offers[i].renewed = time.Now()
	} else if len(c.offers) < maxOffers {
		c.offers, c.due, c.last.left = append(c.offers, offer{spare, time.Now()}), time.Time{}, nil
		r.wake()
	}
}

// spares drops the offers that have expired, and returns the others.
func (c *repairCase) spares() (all []holder) {
	c.offers = slices.DeleteFunc(c.offers, func(o offer) bool { return time.Since(o.renewed) > offerLease })
	for _, o := range c.offers {
		all = append(all, o.holder)
	}
	return all
}
