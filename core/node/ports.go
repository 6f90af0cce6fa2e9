package node

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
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
	// Retiring marks the port of the backend that a switch is leaving. It is needed until that switch has ended.
	Retiring bool `json:"retiring,omitempty"`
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
	replica, err := datadir.ReplicaOf(cfg.Node.DataDir, Identity(cfg))
	if err != nil {
		return nil, nil, startupcheck.Misconfigured(err)
	}
	backends, err := backend.ListenersOf(cfg)
	if err != nil {
		return nil, nil, err
	}
	running := Always
	if startsAsObserver(cfg, replica) {
		running = AsVoter
	}
	l.addBackends("metadata", running, backends.Running)
	l.addBackends("metadata", AfterSwitch, backends.AfterSwitch)
	l.addBackends("topics", ForTopics, backends.ForTopics)
	slices.SortStableFunc(l.ports, func(a, b Port) int { return cmp.Compare(a.Port, b.Port) })
	return l.ports, backends.Unusable, nil
}

type portList struct {
	cfg   configs.Config
	ports []Port
}

func (l *portList) add(p Port) {
	if p.Port = portOf(p.Listen); !slices.Contains(l.ports, p) {
		l.ports = append(l.ports, p)
	}
}

// addBackends leaves out a backend that takes any free port, which no other node dials.
func (l *portList) addBackends(purpose string, use Use, listeners []backend.Listener) {
	from := "nodes"
	if !l.cfg.Joinable() {
		from = "none"
	}
	for _, x := range listeners {
		if x.Backend != configs.Solo && portOf(x.Listen) != 0 {
			l.add(Port{Listen: x.Listen, Advertise: x.Advertise, Purpose: purpose, Backend: x.Backend, From: from, Use: use, Retiring: x.Retiring, Setting: x.Setting})
		}
	}
}

// portOf returns the port of an address that the configuration has validated.
func portOf(address string) int {
	_, port, _ := net.SplitHostPort(address)
	number, _ := strconv.Atoi(port)
	return number
}
