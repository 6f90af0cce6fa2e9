package backendswitch

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// signal wakes those who wait for a value that is stored elsewhere.
type signal = watched.Value[struct{}]

// Log is the metadata log across all its backends. It implements consensus.Client for consensus.Metadata. All
// methods may be called concurrently.
type Log struct {
	cfg       Config
	log       *slog.Logger
	member    *member
	conductor *conductor

	current watched.Value[*link] // nil on an observer
	image   watched.Value[*metadata.Image]
	state   atomic.Pointer[State]  // published by member
	told    atomic.Pointer[notice] // from the last heartbeat's response
	// changing counts the calls of ChangeMembers in progress.
	changing atomic.Int32
	halted   atomic.Bool

	leadership, snapshotWanted, reported signal
}

// New returns a log. It starts nothing, and the caller must call Run, which stops cfg.Current in the end.
func New(cfg Config, log *slog.Logger) *Log {
	cfg.PrepareTimeout = cmp.Or(cfg.PrepareTimeout, 20*time.Second)
	cfg.FreezeTimeout = cmp.Or(cfg.FreezeTimeout, 5*time.Second)
	cfg.RetryPause = cmp.Or(cfg.RetryPause, 5*time.Second)
	l := &Log{cfg: cfg, log: log.With("component", "switch")}
	l.image.Set(metadata.Empty())
	l.state.Store(&cfg.State)
	if cfg.Current != nil {
		l.current.Set(newLink(cfg.State.Current, cfg.Current))
	}
	l.member, l.conductor = newMember(l), &conductor{l: l}
	return l
}

// OnImage is a publisher for the metadata.Loader that follows l.
func (l *Log) OnImage(old, img *metadata.Image) {
	l.image.Set(img)
	if old.Switch.Step != img.Switch.Step {
		l.reported.Wake()
	}
	if (old.Switch.Frozen() || img.Switch.Frozen()) && (old.Term != img.Term || old.Switch.Step != img.Switch.Step) {
		l.leadership.Wake()
	}
}

// Generation returns the generation that this node follows. ok is false on an observer.
func (l *Log) Generation() (g Generation, ok bool) {
	if k, _ := l.current.Get(); k != nil {
		return k.Generation, true
	}
	return Generation{}, false
}

// State returns the state that this node saved last.
func (l *Log) State() State { return *l.state.Load() }

// Running is a backend that runs on this node.
type Running struct {
	Generation
	Role string // "current", "next" or "previous"
	// Client is the backend itself, with its own indexes and terms.
	Client consensus.Client
}

// Running returns the backends that have been launched and not stopped, the current one first.
func (l *Log) Running() []Running {
	k, _ := l.current.Get()
	if k == nil {
		return nil
	}
	all := []Running{{k.Generation, "current", k.Client}}
	if other := l.member.other.Load(); other != nil && other.Number != k.Number {
		role := "next"
		if other.Number < k.Number {
			role = "previous"
		}
		if b := other.running(); b != nil {
			all = append(all, Running{other.Generation, role, b})
		}
	}
	return all
}

// visible hides a leadership that may lie beyond a hand-over. Its term would be used again by the next log.
func visible(lead consensus.Leadership, k *link, img *metadata.Image) consensus.Leadership {
	if img.Switch.Sealed(k.Number) || img.Switch.Frozen() && lead.Term > img.Term {
		return leaderless(lead, img.Term)
	}
	return lead
}

// Halt makes the log behave as if it had lost its majority: it shows no leader and takes no changes. The backend keeps
// running, and can still be read. It cannot be undone.
func (l *Log) Halt() {
	if !l.halted.Swap(true) {
		l.leadership.Wake()
	}
}

// shown returns the leadership that the broker sees.
func (l *Log) shown(lead consensus.Leadership, k *link, img *metadata.Image) consensus.Leadership {
	if l.halted.Load() {
		return leaderless(lead, img.Term)
	}
	return visible(lead, k, img)
}

// sealed reports whether this node has applied a link's hand-over.
func (l *Log) sealed(k *link) bool {
	img, _ := l.image.Get()
	return img.Switch.Sealed(k.Number)
}

// relay passes the current backend's notifications on until ctx ends. It wakes waiters only once it has the
// backend's next channel, so that they miss no change.
func (l *Log) relay(ctx context.Context, to *signal, from func(*link) <-chan struct{}) {
	for ctx.Err() == nil {
		k, replaced := l.current.Get()
		var changed <-chan struct{}
		if k != nil {
			changed = from(k)
		}
		to.Wake()
		select {
		case <-changed:
		case <-replaced:
		case <-ctx.Done():
		}
	}
}

func leadershipChanged(k *link) <-chan struct{} {
	_, changed := k.LeaderFor(consensus.Metadata)
	return changed
}

func snapshotWantedChanged(k *link) <-chan struct{} {
	_, changed := k.SnapshotWanted(consensus.Metadata)
	return changed
}
