package backend

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/startupcheck"
)

// Listener is where a backend's process listens for its peers.
type Listener struct {
	Backend, Listen, Advertise string
	// Setting is the key that changes the address.
	Setting string
	// Retiring marks the backend that the metadata log has just left. It runs until every member knows that.
	Retiring bool
}

// Listeners are the addresses that a node's backends bind, or may come to bind without a change of their settings.
type Listeners struct {
	// Running belong to the generations of the metadata log that are in use or being prepared.
	Running []Listener
	// AfterSwitch belong to the backends that the metadata log may switch to, or back to.
	AfterSwitch []Listener
	ForTopics   []Listener
	// Unusable says why some backends that are not in use have no address.
	Unusable []error
}

// ListenersOf lists the addresses of a node's backends. The data directory, if it exists, tells which backend has which
// port. Nothing is started or written.
func ListenersOf(cfg configs.Config) (l Listeners, _ error) {
	if err := l.addMetadata(cfg); err != nil {
		return l, err
	}
	err := l.addTopics(cfg)
	return l, err
}

func (l *Listeners) addMetadata(cfg configs.Config) error {
	r, err := resolverAtStart(cfg)
	if err != nil {
		return err
	}
	for _, g := range r.logs.All() {
		d, err := r.merged(g)
		if err != nil {
			return err
		}
		listener, err := listenerOf(cfg, d)
		if err != nil {
			return err
		}
		listener.Retiring = r.logs.Previous != nil && g.Number == r.logs.Previous.Number
		if listener.Retiring {
			l.AfterSwitch = append(l.AfterSwitch, listener)
		} else {
			l.Running = append(l.Running, listener)
		}
	}
	for _, d := range r.successors() {
		listener, err := listenerOf(cfg, d)
		if err != nil {
			l.Unusable = append(l.Unusable, fmt.Errorf("%s has no port for a switch: %w", configs.SectionOf(d.Backend), err))
			continue
		}
		l.AfterSwitch = append(l.AfterSwitch, listener)
	}
	return nil
}

func listenerOf(cfg configs.Config, d definition) (Listener, error) {
	peer, err := peerOf(cfg, d)
	return Listener{Backend: configs.SectionOf(d.Backend), Listen: peer.Listen, Advertise: peer.Advertise, Setting: peerSocket(d, peer.Listen).Key}, err
}

// successors returns the backends that the node may switch to, once for each port that they may get.
func (r resolver) successors() (all []definition) {
	sections := slices.Sorted(maps.Values(r.cfg.TopicBackends()))
	plugins := slices.DeleteFunc(slices.Clone(sections), configs.IsBuiltIn)
	for _, name := range sections {
		if slices.ContainsFunc(r.logs.All(), func(g backendswitch.Generation) bool { return configs.SectionOf(g.Backend) == name }) {
			if configs.IsBuiltIn(name) {
				continue
			}
			name = configs.ForPlugin(name, "next") // another plugin may take over the section
		}
		d, err := r.merged(backendswitch.Generation{Number: r.logs.Highest + 1, Backend: name})
		if err != nil {
			continue // the configuration does not define it
		}
		all = append(all, d)
		if len(plugins) > 1 && d.PortOffset != 0 { // its port depends on which plugin runs before it
			d.PortOffset = configs.PortOffset(name, d.PortOffset)
			all = append(all, d)
		}
	}
	return all
}

func (l *Listeners) addTopics(cfg configs.Config) error {
	all, _, err := survey{cfg: cfg}.candidates()
	if err != nil {
		return startupcheck.Misconfigured(err)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		c := all[name]
		peer, err := c.topicsPeer(cfg)
		if err = cmp.Or(c.unlaunchable, err); err != nil {
			l.Unusable = append(l.Unusable, fmt.Errorf("%s has no port for topics: %w", name, err))
			continue
		}
		l.ForTopics = append(l.ForTopics, Listener{Backend: name, Listen: peer.Listen, Advertise: peer.Advertise, Setting: topicsSocket(c.definition, peer.Listen).Key})
	}
	return nil
}

// CurrentSockets returns the address of the backend that a node starts with, if it has one.
func CurrentSockets(cfg configs.Config) ([]startupcheck.Socket, error) {
	r, err := resolverAtStart(cfg)
	if err != nil || r.logs.Current.Backend == configs.Solo {
		return nil, err
	}
	d, err := r.merged(r.logs.Current)
	if err != nil {
		return nil, err
	}
	peer, err := peerOf(cfg, d)
	return []startupcheck.Socket{peerSocket(d, peer.Listen)}, err
}

// pluginExitTimeout is how long to wait for the backend's port. The plugin of a broker that was just
// killed may still hold it.
const pluginExitTimeout = 3 * time.Second

func peerSocket(d definition, listen string) startupcheck.Socket {
	s := startupcheck.Socket{Key: "consensus/peer/listen", Bind: listen, Patience: pluginExitTimeout}
	if d.PortOffset != 0 {
		s.Key = configs.SectionKey(d.Backend) + "/peer/listen"
	}
	return s
}

func topicsSocket(d definition, listen string) startupcheck.Socket {
	return startupcheck.Socket{Key: configs.TopicsKey(d.Backend) + "/listen", Bind: listen, Patience: pluginExitTimeout}
}
