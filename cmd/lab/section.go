package lab

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"

	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
)

// Section is a named backend in a config file: consensus/backends/NAME.
type Section struct {
	Path    string // the plugin's executable
	SHA256  string // empty: the checksum of Path
	Lines   bool   // it speaks lines of JSON
	Args    []string
	Env     map[string]string
	Options map[string]any
	// OwnTopicsPort gives the process for topics a free port, instead of one of the few default ones.
	OwnTopicsPort bool
}

// external returns the section's external key.
func (s Section) external() (map[string]any, error) {
	if s.SHA256 == "" {
		content, err := os.ReadFile(s.Path)
		if err != nil {
			return nil, err
		}
		s.SHA256 = fmt.Sprintf("%x", sha256.Sum256(content))
	}
	external := map[string]any{"path": s.Path, "sha256": s.SHA256}
	if s.Lines {
		external["lines"] = true
	}
	if len(s.Args) > 0 {
		external["args"] = s.Args
	}
	if len(s.Env) > 0 {
		external["env"] = s.Env
	}
	return external, nil
}

// SetSection writes a section into the config files of all nodes, including nodes that are added later.
func (c *Cluster) SetSection(name string, s Section) error {
	if c.Sections == nil {
		c.Sections = map[string]Section{}
	}
	c.Sections[name] = s
	for _, n := range c.Nodes() {
		if err := n.SetSection(name, s); err != nil {
			return err
		}
	}
	return nil
}

// SetSection writes a section into the node's config file. It takes effect with Reload or a restart.
func (n *Node) SetSection(name string, s Section) error {
	n.sections[name] = s
	return n.editConsensus(n.putSections)
}

// RemoveSection deletes a section from the node's config file.
func (n *Node) RemoveSection(name string) error {
	delete(n.sections, name)
	return n.editConsensus(n.putSections)
}

// SetExternal writes a plugin into consensus/external of the node's config file, as Edit does.
func (n *Node) SetExternal(s Section) error {
	return n.editConsensus(func(consensus map[string]any) (err error) {
		consensus["external"], err = s.external()
		return err
	})
}

// putSections replaces the named backends in the consensus section of a config file.
func (n *Node) putSections(consensus map[string]any) error {
	backends := map[string]any{}
	for name, s := range n.sections {
		external, err := s.external()
		if err != nil {
			return err
		}
		section := map[string]any{"external": external}
		if len(s.Options) > 0 {
			section["options"] = s.Options
		}
		if err := n.putEndpoint(section, "peer", name); err != nil {
			return err
		}
		if s.OwnTopicsPort {
			if err := n.putEndpoint(section, "topics", name+topicsSuffix); err != nil {
				return err
			}
		}
		backends[name] = section
	}
	delete(consensus, "backends")
	if len(backends) > 0 {
		consensus["backends"] = backends
	}
	return nil
}

// putEndpoint writes the named endpoint into a section, and reserves it if it is new.
func (n *Node) putEndpoint(section map[string]any, key, name string) (err error) {
	e, known := n.endpoints[name]
	if !known {
		if e, err = n.newEndpoint(); err != nil {
			return err
		}
		n.endpoints[name] = e
	}
	if e.listen != "" {
		section[key] = map[string]any{"listen": e.listen, "advertise": cmp.Or(e.proxy, e.listen)}
	}
	return nil
}

// peerOffsets lead from the port of consensus/peer to the ports of etcd-raft, hashicorp-raft and up to two plugins: the
// first four on a node whose metadata log began with another backend, the others for topics.
var peerOffsets = []int{100, 200, 300, 400, 500, 600, 700, 800}

// endpoint is where a backend listens, and where it is dialled if the cluster has proxies.
type endpoint struct{ listen, proxy string }

// newEndpoint reserves an endpoint, together with those at the given offsets from its ports.
func (n *Node) newEndpoint(offsets ...int) (endpoint, error) {
	c := n.cluster
	listen, err := c.reserve(1, offsets...)
	if err != nil {
		return endpoint{}, err
	}
	if !c.Proxies || n.ID > c.Options.Nodes { // joining nodes have no proxies
		return endpoint{listen: c.address(n.ID, listen[0])}, nil
	}
	proxy, err := c.reserve(1, offsets...)
	if err != nil {
		return endpoint{}, err
	}
	// After a switch, all nodes dial a backend at its advertised address, so only the process identifies the link.
	for _, offset := range append([]int{0}, offsets...) {
		if err := c.network.proxies.Listen(faultproxy.Unknown, uint64(n.ID), loopback(proxy[0]+offset), loopback(listen[0]+offset)); err != nil {
			return endpoint{}, err
		}
	}
	return endpoint{loopback(listen[0]), loopback(proxy[0])}, nil
}
