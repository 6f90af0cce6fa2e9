package node

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/certificates"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/loglet"
)

// maxSurveyPause bounds the time between queries of a plugin that cannot be started. It doubles from
// recheckInterval, because a plugin that no topic uses may stay broken.
const maxSurveyPause = 5 * time.Minute

// topics runs the backends that replicate topics, each in a process apart from the metadata log's. It implements
// loglet.Node.
type topics struct {
	*offers
	choice   *choice
	builtIn  map[string]func() consensus.Backend
	embed    embedder
	dir      *datadir.Dir
	certs    *certificates.Watcher
	launched func(host.Spec, consensus.Description) // may be nil
	log      *slog.Logger
}

func newTopics(b *backends, builtIn map[string]func() consensus.Backend) *topics {
	return &topics{offers: newOffers(), choice: b.choice, builtIn: builtIn, embed: b.embed, dir: b.dir, certs: b.certs, launched: b.launched, log: b.log}
}

// keepOffers keeps the offers up to date until ctx ends.
func (t *topics) keepOffers(ctx context.Context) error {
	var earlier map[string]candidate
	for pause := recheckInterval; ; pause = min(2*pause, maxSurveyPause) {
		cfg := t.choice.get().cfg
		t.announce(maps.Keys(cfg.TopicBackends()))
		found, err := survey{cfg: cfg, builtIn: t.builtIn, earlier: earlier}.run(ctx)
		again := err != nil
		if err == nil {
			for name, c := range found {
				t.logOffer(c, earlier[name])
				again = again || c.mayHeal
			}
			t.set(found)
			earlier = found
		} else if ctx.Err() == nil {
			t.log.Error("cannot find out which consensus backends can replicate topics; retrying", "error", err)
		}
		var retry <-chan time.Time
		if again {
			retry = time.After(pause)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-t.choice.resurvey:
			pause = recheckInterval / 2
		case <-retry:
		}
	}
}

// logOffer reports a change. Many backends are not meant for topics, so that alone is no warning.
func (t *topics) logOffer(c, before candidate) {
	switch {
	case c.removed && !before.removed:
		t.log.Warn("a consensus backend that the config file no longer defines still has topics", "backend", c.offer.Backend)
	case c.offer.Unable != "" && c.offer.Unable != before.offer.Unable && c.Backend != configs.Solo:
		t.log.Info("a consensus backend cannot replicate topics on this node", "backend", c.offer.Backend, "reason", c.offer.Unable)
	}
}

// Launch implements loglet.Node.
func (t *topics) Launch(ctx context.Context, name string) (loglet.Backend, error) {
	c, err := t.claim(ctx, name)
	if err != nil {
		if c.mayHeal {
			t.choice.askForSurvey() // topics are waiting for it
		}
		return nil, err
	}
	launched, unwatch, err := t.launch(ctx, name, c.definition)
	if err != nil {
		t.release(name)
		return nil, err
	}
	launched.stopped = func() {
		unwatch()
		t.release(name)
		t.choice.askForSurvey() // a reload may have changed its address
	}
	return launched, nil
}

// launch starts a backend, and passes it renewed certificates until unwatch is called.
func (t *topics) launch(ctx context.Context, name string, d definition) (_ *carrier, unwatch func(), _ error) {
	cfg := t.choice.get().cfg
	peer, err := d.topicsPeer(cfg)
	if err != nil {
		return nil, nil, err
	}
	spec, dir, err := t.spec(cfg, name, d, peer)
	if err != nil {
		return nil, nil, err
	}
	s := socket{key: configs.TopicsKey(d.Backend) + "/listen", bind: peer.Listen, patience: pluginExitTimeout}
	if err := s.check(ctx, cfg); err != nil {
		return nil, nil, err
	}
	dirEpoch, older, err := dir.Epoch(spec.Start.ReplicaID)
	if err == nil && older { // its groups have forgotten votes and entries
		t.log.Warn("setting aside a backend's logs for topics, which are an older copy or a former replica's", "directory", dir.Root)
		err = dir.SetAside()
	}
	if err != nil {
		return nil, nil, fmt.Errorf("check the directory for topics: %w", err)
	}
	if err := t.prepare(dir, d); err != nil {
		return nil, nil, err
	}
	spec.Reload = t.reloadOf(name, d, dir, spec)
	h, err := t.embed.launch(ctx, spec, t.log)
	if err != nil {
		return nil, nil, err
	}
	if t.launched != nil {
		t.launched(spec, h.Describe())
	}
	c := &carrier{plugin: h, dir: dir, dirEpoch: dirEpoch, grown: make(chan struct{}, 1), log: t.log}
	return c, watchPluginTLS(d.tlsKey(), peer.TLS, spec.Start.Peer.TLS, t.certs, h), nil
}

func (t *topics) spec(cfg configs.Config, name string, d definition, peer configs.Peer) (host.Spec, datadir.TopicsDir, error) {
	incarnation, err := t.dir.Incarnation()
	if err != nil {
		return host.Spec{}, datadir.TopicsDir{}, err
	}
	root, err := filepath.Abs(t.dir.Path)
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
func (t *topics) prepare(dir datadir.TopicsDir, d definition) error {
	_, missing := os.Stat(dir.Groups())
	if err := dir.Create(); err != nil {
		return fmt.Errorf("create the directory for topics: %w", err)
	}
	err := definitions{d}.writeTo(dir.Definition())
	if err != nil && missing == nil { // a node must be able to restart on a full disk
		t.log.Warn("cannot record the consensus backend's settings: keep them in the config file", "backend", d.Backend, "error", err)
	} else if err != nil {
		return fmt.Errorf("record the settings of the consensus backend: %w", err)
	}
	return nil
}

// Stored implements loglet.Node.
func (t *topics) Stored() ([]string, error) { return datadir.TopicBackendsOf(t.dir.Path) }

// Discard implements loglet.Node.
func (t *topics) Discard(name string) error {
	dir, err := datadir.TopicsDirOf(t.dir.Path, name)
	if err != nil {
		return err
	}
	defer t.choice.askForSurvey() // the remembered definition no longer counts
	return dir.Discard()
}
