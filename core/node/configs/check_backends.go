package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// hiddenValue is what commands print in place of a plugin's variable.
const hiddenValue = "(hidden)"

// checkChoice checks that consensus/backend names a backend, and that consensus/options has a use.
func (l *loader) checkChoice(c *Config) {
	x := c.Consensus
	if err := (value{of: c.backendNames()}).choice(x.Backend); err != nil {
		l.wrong("consensus/backend", "%v%s", err, l.pathHint(x.Backend))
		return
	}
	if x.Backend == ExternalBackend || x.External.Path != "" {
		l.checkExternal(c, ExternalBackend, x.External)
	}
	if x.Backend == ExternalBackend {
		return
	}
	if x.External.Path != "" {
		c.Warnings = append(c.Warnings, fmt.Sprintf("consensus/external is not chosen, because consensus/backend is %s: choose external, or remove the section unless topics use it", x.Backend))
	}
	for _, option := range slices.Sorted(maps.Keys(x.Options)) {
		switch key := "consensus/options/" + option; {
		case IsBuiltInOption(option):
		case x.External.present():
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s is taken for an option of consensus/external, and has no effect on %s", key, x.Backend))
		case !IsBuiltIn(x.Backend): // a built-in backend refuses it itself, with a suggestion
			l.wrong(key, "is not an option of a built-in backend; the options of %s belong in %s/options", x.Backend, SectionKey(x.Backend))
		}
	}
}

// backendNames returns the values that consensus/backend may have.
func (c *Config) backendNames() []string {
	var names []string
	for _, b := range builtIns {
		names = append(names, b.name)
	}
	names = append(names, ExternalBackend)
	for _, name := range slices.Sorted(maps.Keys(c.Consensus.Backends)) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func (l *loader) checkBackends(c *Config) {
	for _, name := range slices.Sorted(maps.Keys(c.Consensus.Backends)) {
		b, key := c.Consensus.Backends[name], "consensus/backends/"+name
		switch {
		case name == "" || len(name) > maxNameLength || strings.ContainsFunc(name, func(r rune) bool { return !isNameRune(r) }):
			l.wrong(key, "%q is not a name: use up to %d letters, digits, hyphens and underscores", name, maxNameLength)
			continue
		case !IsBuiltIn(name) && name != ExternalBackend:
			l.checkExternal(c, name, b.External)
		case b.External.Path != "":
			l.wrong(key+"/external", "the name %s is taken: give the plugin's section another name", name)
		}
		l.checkBackendPeer(c, name, b.Peer)
	}
}

func (l *loader) checkExternal(c *Config, name string, x External) {
	switch key := ExternalKey(name); {
	case x.Path == "":
		l.wrong(key+"/path", "is required for an external backend")
	case x.SHA256 == "":
		l.demandChecksum(c, name, x.Path)
	}
	for _, variable := range slices.Sorted(maps.Keys(x.Env)) {
		if x.Env[variable] == hiddenValue {
			l.wrong(ExternalKey(name)+"/env/"+variable, "%s only stands for the value: give the value itself", hiddenValue)
		}
	}
}

func (l *loader) checkBackendPeer(c *Config, name string, own BackendPeer) {
	key := SectionKey(name) + "/peer"
	l.checkPeerTLS(key+"/tls", own.TLS)
	l.checkListen(c, name, key, own)
}

// peerTLSTainted reports whether a TLS setting that a backend may use is invalid, which makes TLS appear to be off.
func (l *loader) peerTLSTainted(name string) bool {
	return l.tainted("cluster/tls") || l.tainted("consensus/peer/tls") || l.tainted(SectionKey(name)+"/peer/tls")
}

// checkListen checks the address that a backend's section key sets.
func (l *loader) checkListen(c *Config, name, key string, own BackendPeer) {
	if own.Listen == "" || l.tainted(key) || l.peerTLSTainted(name) {
		return
	}
	if anyPortOf(own.Listen) && c.Joinable() {
		l.wrong(key+"/listen", "%s has no port that other nodes can connect to", own.Listen)
	} else if _, err := c.peerAt(name, key, own, pluginPortOffset); err != nil {
		l.wrong(key+"/listen", "%v", err)
	}
}
