package telemetry

import (
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/protocol"
)

// Decoding is paid for in bytes of decompressed payload.
const (
	senderRate  = 2 << 20 // per second
	minCost     = 8 << 10
	failureCost = 1 << 20 // a push may fail after any amount of work
)

// intake bounds the work that pushes cause, whether or not they are accepted.
type intake struct {
	limiter *quota.Limiter
	// turn admits one push at a time: decoded, it can be a hundred times larger than the memory
	// that its request has reserved.
	turn sync.Mutex
}

// read returns the series of a push and the memory that they take.
func (in *intake) read(p Push, s Subscription, maxBytes int) (all map[string]series, bytes int, err error) {
	limit := quota.Limit{Rate: senderRate, Shared: quota.Entity{User: quota.Named(p.Client.sender())}}
	in.turn.Lock()
	defer in.turn.Unlock()
	if in.limiter.Balance(time.Now(), limit) <= 0 {
		return nil, 0, protocol.Errorf(protocol.ThrottlingQuotaExceeded, "%s is pushing too often: raise interval.ms", p.Client.sender())
	}
	data, cost, err := decode(p.Codec, p.Payload, maxBytes)
	if err == nil {
		all, bytes, err = convert(data, p.Client, s)
	}
	if err != nil {
		cost = max(cost, failureCost)
	}
	// Shared labels can turn a small payload into large series.
	in.limiter.Charge(time.Now(), limit, 0, float64(max(cost, minCost, bytes/8)))
	return all, bytes, err
}
