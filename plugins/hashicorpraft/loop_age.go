package hashicorpraft

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// LoopAge returns the time since the library's main loop or watch last ran, and the
// duration of the log write in progress.
func (g *group) LoopAge() (loop, sync time.Duration) {
	return max(g.lastTurn.Age(), g.watcher.lastPoll.Age()), g.store.writing.Age()
}

func (g *group) turned() { g.lastTurn.Store(time.Now()) }

// pulse probes the library's main loop periodically.
func (g *group) pulse() {
	every := time.NewTicker(idleInterval(g.b.cfg.Timing.Heartbeat))
	defer every.Stop()
	for {
		select {
		case <-every.C:
		case <-g.stopWatch:
			return
		}
		g.probeLoop()
	}
}

// probeLoop returns when the library's main loop has finished its current task. The loop itself
// refuses an empty bootstrap in every state, without side effects; cheaper calls bypass the loop.
func (g *group) probeLoop() {
	if err := g.raft.BootstrapCluster(raft.Configuration{}).Error(); !errors.Is(err, raft.ErrRaftShutdown) {
		g.turned()
	}
}
