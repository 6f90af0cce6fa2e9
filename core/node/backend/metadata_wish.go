package backend

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/configs"
)

// recheckInterval is the time between checks of a backend that the node cannot run. The operator may
// install it or free its port without touching the config file.
const recheckInterval = 5 * time.Second

// Wish implements backendswitch.Node.
func (md *Metadata) Wish() (backendswitch.Wish, <-chan struct{}) { return md.Config.Wish() }

// PresumeWish publishes a wish for the running backend if the config file names its section. It stands until the first check.
func (md *Metadata) PresumeWish(running string) {
	if c := md.Config.get(); configs.SectionOf(running) == c.cfg.Consensus.Backend {
		md.Config.publish(backendswitch.Wish{Backend: running, Serial: c.serial})
	}
}

// CheckWishes keeps the wish up to date until ctx ends. A check starts processes, so heartbeats only read its result.
func (md *Metadata) CheckWishes(ctx context.Context) error {
	for {
		var retry <-chan time.Time
		if c := md.Config.get(); !md.processes.any() { // an observer's wish counts only once it is a member
			md.Config.publish(backendswitch.Wish{Backend: c.cfg.Consensus.Backend, Problem: backendswitch.NotChecked, Serial: c.serial})
		} else if w, current := md.checkWish(ctx, c); ctx.Err() == nil {
			if md.Config.publish(w) {
				md.logWish(w, current)
			}
			if w.Problem != "" {
				retry = time.After(recheckInterval)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-md.Config.recheck:
		case <-retry:
		}
	}
}

func (md *Metadata) logWish(w backendswitch.Wish, current string) {
	switch cfg := md.Config.Current(); {
	case w.Problem == "" && !cfg.NamesBackend() && current != cfg.Consensus.Backend:
		md.Log.Warn("consensus/backend is not set, so the node keeps the backend of its data: set it to switch", "running", current)
	case w.Problem != "":
		md.Log.Error("the configured consensus backend cannot run on this node", "running", current, "configured", w.Backend, "problem", w.Problem)
	case w.Backend != current:
		md.Log.Info("running another consensus backend than the configured one until all members agree", "running", current, "configured", w.Backend, "address", w.Address)
	case md.outdated(current):
		md.Log.Warn("changed settings of the running consensus backend need a restart", "backend", current)
	}
}

// checkWish returns the wish, and the backend that the node runs.
func (md *Metadata) checkWish(ctx context.Context, c chosen) (w backendswitch.Wish, current string) {
	w = backendswitch.Wish{Backend: c.cfg.Consensus.Backend, Serial: c.serial}
	r, err := md.resolver(c.cfg)
	if err == nil {
		r.runDir = filepath.Join(c.cfg.Node.DataDir, "run", "check")
		w.Backend, err = r.wished(ctx)
	}
	current = r.logs.Current.Backend
	switch {
	case err != nil, w.Backend == current:
	case c.moved:
		err = errors.New("the addresses in consensus/peer have changed, or those in cluster that they are derived from: restart the node")
	default:
		err = md.checkBackend(ctx, r, &w)
	}
	if err != nil {
		w.Problem = err.Error()
	}
	return w, current
}

// wished returns the name of the backend that the configuration chooses. If the section of the running plugin now
// holds another, that one gets a name of its own. A new build of the same plugin is no switch.
func (r resolver) wished(ctx context.Context) (string, error) {
	section, current := r.cfg.Consensus.Backend, r.logs.Current
	if !r.cfg.NamesBackend() { // the file may be half written, so the default starts no switch
		return current.Backend, nil
	}
	if configs.SectionOf(current.Backend) != section {
		return section, nil
	}
	d, err := fromFile(r.cfg, current)
	known, ok := r.remembered.find(current)
	if err != nil || !ok || known.External.equal(d.External) {
		return current.Backend, err
	}
	plugin, _, err := r.prober().query(ctx, d)
	if err != nil {
		return configs.ForPlugin(section, filepath.Base(d.External.Path)), err
	}
	switch resolve(known, d, plugin.Backend == known.Plugin) {
	case configuredBuild:
		return current.Backend, nil
	case rememberedBuild: // it runs until the switch has ended
	case noBuild:
		err = replacedInPlace(known, plugin)
	}
	return configs.ForPlugin(section, plugin.Backend), err
}

// checkBackend completes a wish for another backend than the running one, or returns why the node cannot run it.
func (md *Metadata) checkBackend(ctx context.Context, r resolver, w *backendswitch.Wish) error {
	d, err := r.merged(backendswitch.Generation{Number: math.MaxUint64, Backend: w.Backend}) // a number that nothing is remembered for
	if err != nil {
		return err
	}
	plugin, err := r.prober().check(ctx, &d)
	if err != nil {
		return err
	}
	spec, err := hostSpec(r.cfg, d)
	if err != nil {
		return err
	}
	w.Plugin = plugin.Backend
	w.Address, w.Version, w.SHA256 = spec.Start.Peer.Advertise, plugin.Version, spec.Checksum()
	w.Capabilities, w.MaxMembers = plugin.Capabilities, plugin.Limits.MaxMembers
	if w.Backend == configs.Solo {
		return nil
	}
	s := peerSocket(d, spec.Start.Peer.Listen)
	switch user, ok := md.processes.listeningAt(s.Bind); {
	case ok && user.Number == r.logs.Current.Number:
		return fmt.Errorf("%s is the address of the running backend: set %s/peer/listen to another port", s.Bind, configs.SectionKey(w.Backend))
	case ok:
		return nil // the backend itself, or one that retires before the next switch
	}
	return s.Check(ctx, r.cfg)
}
