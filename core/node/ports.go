package node

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// Port is a TCP port on which a node listens, or may come to listen without a change of its ports' settings.
type Port struct {
	Port   int    `json:"port"`
	Listen string `json:"listen"`
	// Advertise is the address that others dial. It is empty for the admin listener.
	Advertise string `json:"advertise,omitempty"`
	// Purpose is clients, admin, cluster, metadata or topics. The last two belong to Backend.
	Purpose string `json:"purpose"`
	Backend string `json:"backend,omitempty"`
	// From is who connects: clients, operators, nodes, or none on a node that others cannot join.
	From string `json:"from"`
	Use  Use    `json:"use"`
	// Setting is the key that changes the port.
	Setting string `json:"setting"`
}

// Use says when a port is bound.
type Use string

// The uses of a port.
const (
	Always      Use = "always"
	AsVoter     Use = "voter"  // once the node, an observer, has been given a replica of the metadata log
	AfterSwitch Use = "switch" // from the start of a switch to the backend
	ForTopics   Use = "topics" // while the backend replicates a topic on the node
)

// Ports lists the ports of a node in ascending order. The data directory, if it exists, tells which backend has which
// port. unusable says why some backends that are not in use have none. Nothing is started or written.
func Ports(cfg configs.Config) (ports []Port, unusable []error, _ error) {
	l := portList{cfg: cfg}
	for i, x := range cfg.Listeners {
		l.add(Port{Listen: x.Bind, Advertise: x.Advertise, Purpose: "clients", From: "clients", Use: Always, Setting: fmt.Sprintf("listeners/%d/bind", i)})
	}
	l.add(Port{Listen: cfg.Admin.Bind, Purpose: "admin", From: "operators", Use: Always, Setting: "admin/bind"})
	if cfg.Joinable() {
		l.add(Port{Listen: cfg.Cluster.Bind, Advertise: cfg.Cluster.Advertise, Purpose: "cluster", From: "nodes", Use: Always, Setting: "cluster/bind"})
	}
	if err := cmp.Or(l.addMetadata(), l.addTopics()); err != nil {
		return nil, nil, err
	}
	slices.SortStableFunc(l.ports, func(a, b Port) int { return cmp.Compare(a.Port, b.Port) })
	return l.ports, l.unusable, nil
}

type portList struct {
	cfg      configs.Config
	ports    []Port
	unusable []error
}

func (l *portList) add(p Port) {
	if p.Port = portOf(p.Listen); !slices.Contains(l.ports, p) {
		l.ports = append(l.ports, p)
	}
}

// addBackend leaves out a backend that takes any free port, which no other node dials.
func (l *portList) addBackend(p Port, peer configs.Peer) {
	if p.Backend == configs.Solo || portOf(peer.Listen) == 0 {
		return
	}
	p.Listen, p.Advertise, p.From = peer.Listen, peer.Advertise, "nodes"
	if !l.cfg.Joinable() {
		p.From = "none"
	}
	l.add(p)
}

func (l *portList) addMetadata() error {
	replica, err := datadir.ReplicaOf(l.cfg.Node.DataDir, Identity(l.cfg))
	if err != nil {
		return configError(err)
	}
	r, err := resolverAtStart(l.cfg)
	if err != nil {
		return err
	}
	running := Always
	if replica.Observes() || replica.ID == 0 && l.cfg.Consensus.Role == string(membership.Observer) {
		running = AsVoter
	}
	for _, g := range r.logs.All() {
		d, err := r.merged(g)
		if err == nil {
			err = l.addGeneration(d, running)
		}
		if err != nil {
			return err
		}
	}
	for _, d := range r.successors() {
		if err := l.addGeneration(d, AfterSwitch); err != nil {
			l.unusable = append(l.unusable, fmt.Errorf("%s has no port for a switch: %w", configs.SectionOf(d.Backend), err))
		}
	}
	return nil
}

func (l *portList) addGeneration(d definition, use Use) error {
	peer, err := peerOf(l.cfg, d)
	if err == nil {
		l.addBackend(Port{Purpose: "metadata", Backend: configs.SectionOf(d.Backend), Use: use, Setting: peerSocket(d, peer.Listen).key}, peer)
	}
	return err
}

// successors returns the backends that the node may switch to, once for each port that they may get.
func (r resolver) successors() (all []definition) {
	sections := slices.Sorted(maps.Values(r.cfg.TopicBackends()))
	plugins := slices.DeleteFunc(slices.Clone(sections), configs.IsBuiltIn)
	for _, name := range sections {
		if slices.ContainsFunc(r.logs.All(), func(g chain.Generation) bool { return configs.SectionOf(g.Backend) == name }) {
			if configs.IsBuiltIn(name) {
				continue
			}
			name = configs.ForPlugin(name, "next") // another plugin may take over the section
		}
		d, err := r.merged(chain.Generation{Number: r.logs.Highest + 1, Backend: name})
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

func (l *portList) addTopics() error {
	all, _, err := survey{cfg: l.cfg}.candidates()
	if err != nil {
		return configError(err)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		c := all[name]
		peer, err := c.topicsPeer(l.cfg)
		if err = cmp.Or(c.unlaunchable, err); err != nil {
			l.unusable = append(l.unusable, fmt.Errorf("%s has no port for topics: %w", name, err))
			continue
		}
		l.addBackend(Port{Purpose: "topics", Backend: name, Use: ForTopics, Setting: configs.TopicsKey(c.Backend) + "/listen"}, peer)
	}
	return nil
}

// portOf returns the port of an address that the configuration has validated.
func portOf(address string) int {
	_, port, _ := net.SplitHostPort(address)
	number, _ := strconv.Atoi(port)
	return number
}
