package backend

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/loglet"
)

// maxSurveyPause bounds the time between queries of a plugin that cannot be started. It doubles from
// recheckInterval, because a plugin that no topic uses may stay broken.
const maxSurveyPause = 5 * time.Minute

// Topics runs the backends that replicate topics, each in a process apart from the metadata log's. It implements
// loglet.Node.
type Topics struct {
	Launcher
	*offers
	launches launches
}

// NewTopics returns a Topics that offers nothing until KeepOffers runs.
func NewTopics(l Launcher) *Topics {
	return &Topics{Launcher: l, offers: newOffers(), launches: launches{byName: map[string]pastLaunches{}}}
}

// KeepOffers keeps the offers up to date until ctx ends.
func (t *Topics) KeepOffers(ctx context.Context) error {
	var earlier map[string]candidate
	for pause := recheckInterval; ; pause = min(2*pause, maxSurveyPause) {
		cfg := t.Config.Current()
		t.announce(maps.Keys(cfg.TopicBackends()))
		found, err := survey{cfg: cfg, builtIn: t.BuiltIn, earlier: earlier}.run(ctx)
		again := err != nil
		if err == nil {
			t.keepRunning(found)
			for name, c := range found {
				t.logOffer(c, earlier[name])
				again = again || c.mayHeal
			}
			t.set(found)
			earlier = found
		} else if ctx.Err() == nil {
			t.Log.Error("cannot find out which consensus backends can replicate topics; retrying", "error", err)
		}
		var retry <-chan time.Time
		if again {
			retry = time.After(pause)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-t.Config.resurvey:
			pause = recheckInterval / 2
		case <-retry:
		}
	}
}

// logOffer reports a change. Many backends are not meant for topics, so that alone is no warning.
func (t *Topics) logOffer(c, before candidate) {
	switch why := c.whyTopicsLeave(); {
	case why != "" && why != before.whyTopicsLeave():
		t.Log.Warn("the topics on a consensus backend return to in-sync replicas", "backend", c.name(), "reason", why)
	case c.offer.Unable != "" && c.offer.Unable != before.offer.Unable && c.Backend != configs.Solo:
		t.Log.Info("a consensus backend cannot replicate topics on this node", "backend", c.offer.Backend, "reason", c.offer.Unable)
	}
}

// Launch implements loglet.Node.
func (t *Topics) Launch(ctx context.Context, name string) (loglet.Backend, error) {
	c, err := t.claim(ctx, name)
	if err != nil {
		if c.mayHeal {
			t.Config.askForSurvey() // topics are waiting for it
		}
		return nil, err
	}
	launched, err := t.launchWithOptions(ctx, name, c)
	if err != nil {
		t.release(name)
		return nil, err
	}
	launched.stopped = func() {
		t.release(name)
		t.Config.askForSurvey() // a reload may have changed its address
	}
	return launched, nil
}

// launchBackend prepares a backend's directory, and starts it there as d says. proven stays on record until a log has opened.
func (t *Topics) launchBackend(ctx context.Context, cfg configs.Config, name string, d, proven definition) (*topicsProcess, error) {
	peer, err := d.topicsPeer(cfg)
	if err != nil {
		return nil, err
	}
	spec, dir, err := t.spec(cfg, name, d, peer)
	if err != nil {
		return nil, err
	}
	if err := topicsSocket(d, peer.Listen).Check(ctx, cfg); err != nil {
		return nil, err
	}
	dirEpoch, older, err := dir.Epoch(spec.Start.ReplicaID)
	if err == nil && older { // its groups have forgotten votes and entries
		t.Log.Warn("setting aside a backend's logs for topics, which are an older copy or a former replica's", "directory", dir.Root)
		err = dir.SetAside()
		proven = d // no log is left
	}
	if err != nil {
		return nil, fmt.Errorf("check the directory for topics: %w", err)
	}
	if err := t.prepare(dir, proven); err != nil {
		return nil, err
	}
	trial, err := t.newTrial(name, dir, d, proven)
	if err != nil {
		return nil, fmt.Errorf("list the logs for topics: %w", err)
	}
	launched, err := t.launch(ctx, plan{
		definition: d, spec: spec, tls: peer.TLS, start: t.start,
		redefine: func(ctx context.Context, cfg configs.Config, running definition) (definition, error) {
			s := survey{cfg: cfg, builtIn: t.BuiltIn, sockets: filepath.Base(spec.RunDir)} // the last survey may predate the file or the reload
			next, err := s.redefine(ctx, name, running)
			trial.restarting(next)
			return next, err
		},
		canRestart: func() error { return checkPresent(dir) },
		upgraded:   func(d definition, _ consensus.Description) { trial.restarted(d) },
		refused:    func(serial uint64, why error) { t.launches.refuse(name, serial, why) },
	})
	if err != nil {
		return nil, err
	}
	return &topicsProcess{process: launched, trial: trial, dir: dir, dirEpoch: dirEpoch, grown: make(chan struct{}, 1), log: t.Log}, nil
}

// checkPresent ends the restarts of a backend whose directory is gone. The next Launch creates it.
func checkPresent(dir datadir.TopicsDir) error {
	if _, err := os.Stat(dir.Data()); errors.Is(err, fs.ErrNotExist) {
		return &host.FailedError{ExitCode: consensus.ExitConfig, Reason: fmt.Sprintf("the directory %s is gone", dir.Data())}
	}
	return nil
}

// record replaces the definition in a backend's directory.
func (t *Topics) record(dir datadir.TopicsDir, d definition) {
	if err := (definitions{d}).writeTo(dir.Definition()); err != nil {
		t.warnUnrecorded(d, err)
	}
	t.Config.askForSurvey()
}

func (t *Topics) spec(cfg configs.Config, name string, d definition, peer configs.Peer) (host.Spec, datadir.TopicsDir, error) {
	incarnation, err := t.Dir.Incarnation()
	if err != nil {
		return host.Spec{}, datadir.TopicsDir{}, err
	}
	root, err := filepath.Abs(t.Dir.Path)
	if err != nil {
		return host.Spec{}, datadir.TopicsDir{}, err
	}
	dir, err := datadir.TopicsDirOf(root, name)
	if err != nil {
		return host.Spec{}, dir, err
	}
	// The mark makes this process and a metadata log's refuse each other.
	spec, err := replicaSpec(cfg, d, peer, incarnation+datadir.TopicsMark)
	spec.Label = name + datadir.TopicsMark
	spec.AuthenticateByPID = true // every record crosses the socket twice, which makes TLS on it expensive
	spec.RunDir, spec.Start.DataDir, spec.GroupsDir = filepath.Join(root, "run", spec.Label), dir.Data(), dir.Groups()
	return spec, dir, err
}

// prepare creates a backend's directory and records its definition there.
func (t *Topics) prepare(dir datadir.TopicsDir, d definition) error {
	_, missing := os.Stat(dir.Groups())
	if err := dir.Create(); err != nil {
		return fmt.Errorf("create the directory for topics: %w", err)
	}
	err := definitions{d}.writeTo(dir.Definition())
	if err != nil && missing == nil { // it has run here before
		t.warnUnrecorded(d, err)
	} else if err != nil {
		return fmt.Errorf("record the settings of the consensus backend: %w", err)
	}
	return nil
}

// Stored implements loglet.Node.
func (t *Topics) Stored() ([]string, error) { return datadir.TopicBackendsOf(t.Dir.Path) }

// Discard implements loglet.Node.
func (t *Topics) Discard(name string) error {
	dir, err := datadir.TopicsDirOf(t.Dir.Path, name)
	if err != nil {
		return err
	}
	defer t.Config.askForSurvey() // the remembered definition no longer counts
	return dir.Discard()
}
