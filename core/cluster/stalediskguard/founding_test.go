package stalediskguard

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk/disktest"
)

// All founders propose at once. Messages are delayed and lost, and an acceptor restarts before every vote.
func TestFoundersAgree(t *testing.T) {
	founders := []int32{1, 2, 3}
	for seed := range uint64(100) {
		synctest.Test(t, func(t *testing.T) {
			var voting sync.Mutex
			disks := map[int32]*disktest.FS{1: disktest.New(), 2: disktest.New(), 3: disktest.New()}
			chosen := make(chan string, len(founders))
			for _, node := range founders {
				random := rand.New(rand.NewPCG(seed, uint64(node)))
				p := proposer{founders: founders, ask: func(ctx context.Context, node int32, p proposal) (vote, error) {
					time.Sleep(time.Duration(random.IntN(1e9)))
					voting.Lock()
					defer voting.Unlock()
					f, err := openFile(disks[node], "/data")
					if err != nil {
						panic(err)
					}
					if random.IntN(5) > 0 {
						if v, err := (&helloHandler{file: f}).vote(ctx, p); random.IntN(5) > 0 {
							return v, err
						}
					}
					return vote{}, errors.New("lost")
				}}
				go func() {
					c, err := p.propose(t.Context(), founders)
					for err != nil {
						c, err = p.propose(t.Context(), founders)
					}
					chosen <- c.Founding
				}()
			}
			if a, b, c := <-chosen, <-chosen, <-chosen; a != b || b != c {
				t.Errorf("seed %d: the founders chose %s, %s and %s", seed, a, b, c)
			}
		})
	}
}
