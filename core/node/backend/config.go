package backend

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// Config holds the part of the configuration that SIGHUP changes, and the wish that follows from it. It is safe for concurrent
// use, except that one goroutine reloads.
type Config struct {
	// started is the configuration that the node was started with.
	started configs.Config
	// recheck asks for a check of the wish; capacity 1.
	recheck chan struct{}
	// resurvey asks for a check of the offers for topics; capacity 1.
	resurvey chan struct{}
	// readings belongs to the goroutine that reloads.
	readings *configs.Readings
	refusals refusals

	mu      sync.Mutex
	chosen  chosen
	wish    backendswitch.Wish
	changed chan struct{}
	// reloaded is closed and replaced at each reading of the config file.
	reloaded chan struct{}
}

// chosen is one reading of the config file.
type chosen struct {
	// cfg is the configuration of the start, with the choice and the definitions of backends as last read.
	cfg configs.Config
	// serial differs from that of every earlier reading, also across restarts.
	serial uint64
	// moved reports that the file has other addresses in consensus/peer than cfg.
	moved bool
}

// NewConfig returns the Config of a node that starts with cfg.
func NewConfig(cfg configs.Config) *Config {
	serial := uint64(time.Now().UnixNano()) //nolint:forbidigo // an identifier
	return &Config{
		started: cfg,
		recheck: make(chan struct{}, 1), resurvey: make(chan struct{}, 1), changed: make(chan struct{}), readings: configs.NewReadings(cfg),
		chosen: chosen{cfg: cfg, serial: serial}, reloaded: make(chan struct{}),
		wish: backendswitch.Wish{Backend: cfg.Consensus.Backend, Problem: backendswitch.NotChecked, Serial: serial},
	}
}

// Current returns the configuration of the start, with the backends as they were last reloaded.
func (c *Config) Current() configs.Config { return c.get().cfg }

// Reload reads the config file again, and takes the choice and the definitions of backends from it, unless they must not
// take effect. It returns the other keys that have changed.
func (c *Config) Reload(read func() (configs.Config, error)) (needRestart []string, _ error) {
	fresh, err := read()
	if err == nil {
		err = c.admit(fresh)
	}
	c.refusals.ofFile(err)
	if err != nil {
		return nil, err
	}
	return c.take(fresh), nil
}

// admit returns why a reading must not take effect, or nil.
func (c *Config) admit(fresh configs.Config) error {
	if err := sameNode(c.started, fresh); err != nil {
		return err
	}
	logs, err := datadir.GenerationsOf(c.started.Node.DataDir)
	if err != nil {
		return err
	}
	return c.readings.Admit(fresh, logs.Current.Backend)
}

// Refusal returns why the last reload has not taken effect, or not for every plugin. It is empty otherwise.
func (c *Config) Refusal() string { return c.refusals.String() }

// Wish returns the backend that the node wants for the metadata log, and a channel that is closed when that changes.
func (c *Config) Wish() (backendswitch.Wish, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.wish, c.changed
}

func (c *Config) nextReload() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.reloaded
}

func (c *Config) get() chosen {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.chosen
}

// take adopts the choice and the definitions of backends. It returns the other keys that differ from those in effect.
func (c *Config) take(fresh configs.Config) (needRestart []string) {
	defer c.askForCheck()
	defer c.askForSurvey()
	c.mu.Lock()
	defer c.mu.Unlock()
	to, from := &c.chosen.cfg.Consensus, fresh.Consensus
	to.Backend, to.External, to.Backends, to.Options = from.Backend, from.External, from.Backends, from.Options
	c.chosen.cfg.TakeBackendOrigin(fresh)
	c.chosen.moved = to.Peer.Listen != from.Peer.Listen || to.Peer.Advertise != from.Peer.Advertise
	c.chosen.serial++
	close(c.reloaded)
	c.reloaded = make(chan struct{})
	if configs.SectionOf(c.wish.Backend) != from.Backend { // withdraw the old wish without waiting for the check
		c.set(backendswitch.Wish{Backend: from.Backend, Problem: backendswitch.NotChecked, Serial: c.chosen.serial})
	}
	return configs.Changed(c.chosen.cfg, fresh)
}

func (c *Config) askForCheck()  { ask(c.recheck) }
func (c *Config) askForSurvey() { ask(c.resurvey) }

func ask(check chan<- struct{}) {
	select {
	case check <- struct{}{}:
	default: // a check is already pending
	}
}

// publish makes a checked wish known, unless the file has been read again since. It reports whether the wish changed.
func (c *Config) publish(w backendswitch.Wish) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w.Serial != c.chosen.serial || reflect.DeepEqual(w, c.wish) {
		return false
	}
	c.set(w)
	return true
}

func (c *Config) set(w backendswitch.Wish) {
	c.wish = w
	close(c.changed)
	c.changed = make(chan struct{})
}

// sameNode refuses a file that is not meant for this node, such as another node's or one that a failed
// template has emptied. Its backend, which may just be the default, must not start a switch.
func sameNode(started, fresh configs.Config) error {
	for _, key := range configs.Changed(started, fresh) {
		if key == "node/id" || key == "cluster/id" {
			return fmt.Errorf("%s has changed, so this is the file of another node", key)
		}
	}
	if setsKeys(started) && !setsKeys(fresh) {
		return errors.New("the config file sets nothing")
	}
	return nil
}

func setsKeys(cfg configs.Config) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(cfg.Origins)), func(o configs.Origin) bool { return o.File != "" })
}
