package restore

import (
	"context"
	"fmt"
	"sync"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
)

// reserveOf returns how far above its floor a restore leaves a disk. At the floor, a broker refuses every producer.
func reserveOf(floor int64) int64 { return min(floor/4, 16<<20) }

// brake stops a restore before it fills a disk, which the plan cannot rule out: clients write too, and uploads may lag.
// It is safe for concurrent use.
type brake struct {
	cluster *clusterclient.Cluster

	mu      sync.Mutex
	allowed map[int32]int64 // the bytes that each broker may get before it is asked again
}

// admit fails if one of the brokers has no room for size bytes.
func (b *brake) admit(ctx context.Context, brokers []int32, size int64) error {
	const maxAllowance = 256 << 20
	for _, id := range brokers {
		if b.take(id, size) {
			continue
		}
		allowance := int64(maxAllowance) // a broker that does not answer gets no records either, until it has caught up
		for _, report := range adminclient.AskReports(ctx, []int32{id}, dialerOf(b.cluster)) {
			s := report.Space
			room := s.Free - s.Floor - reserveOf(s.Floor)
			if !s.IsKnown() {
				continue
			}
			if room < size {
				return clusterclient.Slow(fmt.Errorf("the disk of broker %d is full: the restore leaves its last %s to other topics; make room", id, humanize.Bytes(s.Free)))
			}
			allowance = min(allowance, room/4) // records may be written twice, and the report may be a moment old
		}
		b.allow(id, allowance-size)
	}
	return nil
}

func (b *brake) take(broker int32, size int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.allowed[broker] -= size
	return b.allowed[broker] >= 0
}

func (b *brake) allow(broker int32, size int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.allowed[broker] = size
}
