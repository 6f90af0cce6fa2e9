package configs

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
)

// The backends with a meaning of their own.
const (
	Solo            = "solo"     // has no peers, and so no port
	ExternalBackend = "external" // the plugin in consensus/external
)

// builtIn describes a backend of this binary. A test in cmd/internal/server compares the options with
// the backend's schema.
type builtIn struct {
	name       string
	portOffset int
	// topicsOffset is like portOffset, for the backend's process for topics.
	topicsOffset int
	options      []string
}

var builtIns = []builtIn{
	{name: Solo},
	{name: "etcd-raft", portOffset: 100, topicsOffset: 500, options: []string{
		"log_cache_bytes", "log_segment_bytes", "max_inflight_bytes", "max_inflight_msgs", "max_message_bytes", "max_uncommitted_bytes", "peer_queue_length",
	}},
	{name: "hashicorp-raft", portOffset: 200, topicsOffset: 600, options: []string{"log_segment_bytes", "log_store", "max_append_entries"}},
}

// Plugins take turns on two offsets. Only two backends run at a time, so a firewall needs two ports for any
// number of plugins.
const (
	pluginPortOffset      = 300
	otherPluginPortOffset = 400
)

// pluginMark separates the name of a section from that of a plugin; see ForPlugin.
const pluginMark = "+"

// maxNameLength bounds the name of a section, which becomes part of a directory's name.
const maxNameLength = 64

func findBuiltIn(name string) (builtIn, bool) {
	if i := slices.IndexFunc(builtIns, func(b builtIn) bool { return b.name == name }); i >= 0 {
		return builtIns[i], true
	}
	return builtIn{}, false
}

// IsBuiltIn reports whether a backend is part of this binary.
func IsBuiltIn(name string) bool {
	_, ok := findBuiltIn(name)
	return ok
}

// IsBuiltInOption reports whether any built-in backend has the option.
func IsBuiltInOption(option string) bool {
	return slices.ContainsFunc(builtIns, func(b builtIn) bool { return slices.Contains(b.options, option) })
}

// ForPlugin returns the name of a backend that replaces another plugin in the same section, such as
// external+toy. The two need different names while both run.
func ForPlugin(section, plugin string) string {
	plugin = strings.Map(func(r rune) rune {
		if isNameRune(r) {
			return r
		}
		return '-'
	}, plugin)
	return section + pluginMark + plugin[:min(len(plugin), maxNameLength)]
}

// SectionOf returns the value of consensus/backend that selects a backend. It undoes ForPlugin.
func SectionOf(name string) string {
	section, _, _ := strings.Cut(name, pluginMark)
	return section
}

// SectionKey returns the key of a backend's section.
func SectionKey(name string) string { return "consensus/backends/" + SectionOf(name) }

// ExternalKey returns the key that names a plugin's executable.
func ExternalKey(name string) string {
	if SectionOf(name) == ExternalBackend {
		return "consensus/external"
	}
	return SectionKey(name) + "/external"
}

func isNameRune(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_'
}

// Definition returns a backend's section, completed from consensus/external and consensus/options. It
// returns false if the configuration does not name the backend's executable.
func (c *Config) Definition(name string) (Backend, bool) {
	name = SectionOf(name)
	b := c.Consensus.Backends[name]
	if name == ExternalBackend {
		b.External = c.Consensus.External
	}
	options := map[string]any{}
	for option, value := range c.Consensus.Options {
		if c.sharesOption(name, option) {
			options[option] = value
		}
	}
	maps.Copy(options, b.Options)
	b.Options = nil
	if len(options) > 0 {
		b.Options = options
	}
	return b, IsBuiltIn(name) || b.External.Path != ""
}

// sharesOption reports whether an entry of consensus/options goes to a backend. The options of the previous
// backend may stay in the file. An option that belongs to no backend goes to the chosen one, which refuses it.
func (c *Config) sharesOption(name, option string) bool {
	b, ok := findBuiltIn(name)
	chosen := SectionOf(c.Consensus.Backend)
	switch {
	case !ok:
		return name == ExternalBackend
	case slices.Contains(b.options, option):
		return chosen != ExternalBackend
	default:
		return name == chosen && !IsBuiltInOption(option) && !c.Consensus.External.present()
	}
}

// present reports whether a section describes a plugin, whose path may have been in consensus/backend until a switch.
func (x External) present() bool { return x.Path != "" || x.SHA256 != "" }

// OptionKey returns the key that sets an option of a backend. path is relative to its options.
func (c *Config) OptionKey(name, path string) string {
	option, _, _ := strings.Cut(path, "/")
	_, own := c.Consensus.Backends[SectionOf(name)].Options[option]
	section := "consensus"
	if own || !IsBuiltIn(name) && SectionOf(name) != ExternalBackend {
		section = SectionKey(name)
	}
	return strings.TrimSuffix(section+"/options/"+path, "/")
}

// PortOffset returns the distance between the port of consensus/peer and that of a backend which a node
// switches to. taken is the offset of the running backend.
func PortOffset(name string, taken int) int {
	if b, ok := findBuiltIn(name); ok {
		return b.portOffset
	}
	if taken == pluginPortOffset {
		return otherPluginPortOffset
	}
	return pluginPortOffset
}

// PeerOf returns the listener of a backend whose section has the settings own. An offset of 0 selects the
// addresses of consensus/peer, whatever the section says.
func (c *Config) PeerOf(name string, own BackendPeer, offset int) (Peer, error) {
	return c.peerAt(name, SectionKey(name)+"/peer", own, offset)
}

// peerAt is PeerOf for the listener that the section key configures.
func (c *Config) peerAt(name, key string, own BackendPeer, offset int) (Peer, error) {
	p := c.Consensus.Peer
	if own.TLS.Enabled() {
		p.TLS = own.TLS
	}
	switch {
	case offset == 0:
	case own.Listen != "":
		p.Listen, p.Advertise = own.Listen, cmp.Or(own.Advertise, p.advertiseFor(own.Listen))
	case own.Advertise != "":
		p.Listen, p.Advertise = withPortOf(p.Listen, own.Advertise), own.Advertise
	default:
		for _, address := range []*string{&p.Listen, &p.Advertise} {
			shifted, ok := shiftPort(*address, offset)
			if !ok {
				return p, fmt.Errorf("%s plus %d is not a port: set %s/listen", *address, offset, key)
			}
			*address = shifted
		}
	}
	if name != Solo && !p.TLS.Enabled() && !loopback(p.Listen) && !c.Cluster.InsecurePeers {
		return p, fmt.Errorf(plaintextPeers, p.Listen, "consensus/peer/tls")
	}
	return p, nil
}

// advertiseFor returns the address at which other nodes reach a second listener of this node.
func (p Peer) advertiseFor(listen string) string {
	host, _, _ := net.SplitHostPort(listen)
	if usual, _, _ := net.SplitHostPort(p.Listen); host != usual && !wildcard(host) {
		return listen
	}
	return withPortOf(p.Advertise, listen)
}

// withPortOf combines the host of one valid address with the port of another.
func withPortOf(address, other string) string {
	host, _, _ := net.SplitHostPort(address)
	_, port, _ := net.SplitHostPort(other)
	return net.JoinHostPort(host, port)
}

// shiftPort adds offset to the port of an address. Port 0 stays 0.
func shiftPort(address string, offset int) (string, bool) {
	host, port, _ := net.SplitHostPort(address)
	n, err := strconv.Atoi(port)
	if err != nil || n == 0 {
		return address, err == nil
	}
	return net.JoinHostPort(host, strconv.Itoa(n+offset)), n+offset <= math.MaxUint16
}
