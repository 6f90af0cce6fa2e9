package configs

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// check looks for conflicts between keys. Individually invalid keys have already been reported.
func (l *loader) check(c *Config) {
	l.valueProblems = len(l.problems.List)
	for _, f := range []func(*Config){
		l.checkNode, l.checkListeners, l.checkSockets, l.checkPeers, l.checkOwnPorts, l.checkPlaintextPeers, l.checkConsensus,
		l.checkChoice, l.checkBackends, l.checkTopics, l.checkKafka, l.checkAdmin, l.checkTiering, l.checkSASL, l.checkFirstUser, l.checkMirror, l.checkAuthSettings, l.checkBypasses, l.warnOfCredentials, l.warnIfClosed,
	} {
		f(c)
	}
}

// wrong adds a problem at the position of a key, or of the key that it is derived from.
func (l *loader) wrong(key, format string, args ...any) {
	for _, p := range l.problems.List[:l.valueProblems] {
		if p.Key != "" && below(key, p.Key) {
			return // already reported as invalid
		}
	}
	l.complain(key, l.place(key), fmt.Sprintf(format, args...))
}

// tainted reports whether a value under key is invalid, so that further checks would only add
// noise.
func (l *loader) tainted(key string) bool {
	invalid := slices.ContainsFunc(l.problems.List[:l.valueProblems], func(p Problem) bool { return below(p.Key, key) })
	return invalid || slices.Contains(l.partialTLS, key)
}

// wrongTLS reports a TLS section that lacks a file. That taints it, or later checks would suggest allowing plaintext.
func (l *loader) wrongTLS(key, message string) {
	l.wrong(key, "%s", message)
	l.partialTLS = append(l.partialTLS, key)
}

func (l *loader) checkNode(c *Config) {
	if c.Node.DataDir == "" {
		l.wrong("node/data_dir", "is empty")
	}
	l.checkProperty("cluster/id", c.Cluster.ID)
	l.checkProperty("consensus/incarnation", c.Consensus.Incarnation)
	if c.Cluster.ID == "" {
		l.wrong("cluster/id", "is empty")
	}
	if l.tainted("cluster/peers") {
		return
	}
	if c.Cluster.Join {
		l.checkJoin(c)
		return
	}
	if _, ok := c.Cluster.Peers[c.Node.ID]; !ok {
		l.wrong("node/id", "%d is not in cluster/peers, which has %v", c.Node.ID, slices.Sorted(maps.Keys(c.Cluster.Peers)))
	}
}

// checkProperty rejects values that would not survive a round trip through a line of meta.properties.
func (l *loader) checkProperty(key, text string) {
	if strings.TrimSpace(text) != text || strings.ContainsFunc(text, unicode.IsControl) {
		l.wrong(key, "%q has surrounding spaces or control characters", text)
	}
}

// checkJoin requires a peer to contact, and an address that the others can dial.
func (l *loader) checkJoin(c *Config) {
	others := len(c.Cluster.Peers)
	if _, ok := c.Cluster.Peers[c.Node.ID]; ok {
		others--
	}
	if others == 0 {
		l.wrong("cluster/join", "needs at least one node of the cluster in cluster/peers, such as 1: %q", "node1:7001")
	}
	for _, a := range []struct{ key, address, from string }{
		{"cluster/advertise", c.Cluster.Advertise, "cluster/bind"},
		{"consensus/peer/advertise", c.Consensus.Peer.Advertise, "consensus/peer/listen"},
	} {
		host, port, err := net.SplitHostPort(a.address)
		if err == nil && (wildcard(host) || port == "0") {
			l.wrong(a.key, "is needed to join: the other nodes cannot reach %s, the default derived from %s", a.address, a.from)
		}
	}
	if c.Consensus.Backend == Solo {
		l.wrong("cluster/join", "the solo backend cannot join a cluster")
	}
}

func (l *loader) checkListeners(c *Config) {
	if len(c.Listeners) == 0 && !l.tainted("listeners") {
		l.wrong("listeners", "is empty; clients need at least one listener")
	}
	names, binds := map[string]bool{}, map[string]bool{}
	for i, x := range c.Listeners {
		key := "listeners/" + strconv.Itoa(i)
		switch {
		case x.Name == "":
			l.wrong(key, "has no name")
		case names[x.Name]:
			l.wrong(key+"/name", "%q is the name of another listener", x.Name)
		}
		if names[x.Name] = true; x.Bind == "" {
			l.wrong(key, "has no bind")
			continue
		}
		if binds[x.Bind] && !anyPortOf(x.Bind) {
			l.wrong(key+"/bind", "%s is bound by another listener", x.Bind)
		}
		binds[x.Bind] = true
		l.checkListener(key, x)
	}
}

// checkSockets rejects a port that is used twice.
func (l *loader) checkSockets(c *Config) {
	all := c.sockets()
	for i, x := range all {
		for _, y := range all[:i] {
			if strings.HasPrefix(x.key, "listeners/") && x.bind == y.bind {
				continue // already reported by checkListeners
			}
			if Overlap(x.bind, y.bind) {
				l.wrong(x.key, "%s is also used by %s, %s: set one of them to another port", x.bind, y.key, y.bind)
				break
			}
		}
	}
}

// socket is an address that a node binds, with the key that sets it.
type socket struct{ key, bind string }

// sockets lists the listeners that the configuration names.
func (c *Config) sockets() (all []socket) {
	for i, x := range c.Listeners {
		all = append(all, socket{"listeners/" + strconv.Itoa(i) + "/bind", x.Bind})
	}
	if !c.Single() {
		all = append(all, socket{"cluster/bind", c.Cluster.Bind})
	}
	if c.Consensus.Backend != Solo {
		all = append(all, socket{"consensus/peer/listen", c.Consensus.Peer.Listen})
	}
	all = append(all, socket{"admin/bind", c.Admin.Bind})
	for _, name := range slices.Sorted(maps.Keys(c.Consensus.Backends)) {
		// A backend may take the port of consensus/peer once the node's first backend has stopped.
		if listen := c.Consensus.Backends[name].Peer.Listen; listen != c.Consensus.Peer.Listen {
			all = append(all, socket{SectionKey(name) + "/peer/listen", listen})
		}
		all = append(all, socket{TopicsKey(name) + "/listen", c.Consensus.Backends[name].Topics.Listen})
	}
	return all
}

// Overlap reports whether two listeners cannot be bound at the same time.
func Overlap(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	if errA != nil || errB != nil || portA != portB || portA == "0" {
		return false
	}
	return hostA == hostB || wildcard(hostA) || wildcard(hostB) || loopback(a) && loopback(b) && (hostA == "localhost" || hostB == "localhost")
}

func (l *loader) checkListener(key string, x Listener) {
	if host, _, err := net.SplitHostPort(x.Advertise); err == nil && wildcard(host) {
		l.wrong(key+"/advertise", "is needed: clients cannot connect to %s", x.Bind)
	}
	l.checkListenerTLS(key+"/tls", x.TLS)
	switch {
	case loopback(x.Bind) || x.AllowPlaintext || l.tainted(key+"/tls"):
	case len(x.SASL) > 0 && !x.TLS.Enabled():
		l.wrong(key+"/bind", "%s is beyond loopback, and sasl does not encrypt; set tls, or bind 127.0.0.1, or allow it with %s/allow_plaintext: true", x.Bind, key)
	case len(x.SASL) == 0 && !x.TLS.requiresCertificate():
		l.wrong(key+"/bind", "%s is beyond loopback, and any client could connect; set tls with sasl or client_auth: require (see quorate init), or bind 127.0.0.1, or allow it with %s/allow_plaintext: true", x.Bind, key)
	}
}

func (l *loader) checkListenerTLS(key string, t ListenerTLS) {
	switch {
	case l.tainted(key):
	case t.Enabled():
		if t.ClientAuth != "none" && t.CA == "" {
			l.wrong(key+"/ca", "is needed to verify the certificates of clients")
		}
	case t.Cert != "" || t.Key != "" || t.CA != "":
		l.wrongTLS(key, "needs both cert and key")
	case t.ClientAuth != "none":
		l.wrong(key+"/client_auth", "needs cert, key and ca")
	}
}

func (l *loader) checkPeers(c *Config) {
	for _, dict := range []struct {
		key   string
		peers map[int32]string
	}{{"cluster/peers", c.Cluster.Peers}, {"consensus/peers", c.Consensus.Peers}} {
		seen := map[string]int32{}
		for _, id := range slices.Sorted(maps.Keys(dict.peers)) {
			addr := dict.peers[id]
			key := fmt.Sprintf("%s/%d", dict.key, id)
			if other, ok := seen[addr]; ok {
				l.wrong(key, "%s is the address of node %d", addr, other)
			}
			seen[addr] = id
			if addr == "" {
				l.wrong(key, "is empty")
			}
		}
	}
	if l.tainted("cluster/peers") || l.tainted("consensus/peers") {
		return
	}
	if want, got := slices.Sorted(maps.Keys(c.Cluster.Peers)), slices.Sorted(maps.Keys(c.Consensus.Peers)); !slices.Equal(want, got) {
		l.wrong("consensus/peers", "has nodes %v, cluster/peers has %v", got, want)
	}
}

// checkOwnPorts refuses a listener whose port differs from the port that other nodes dial, unless
// the advertised address is set explicitly, which implies forwarding.
func (l *loader) checkOwnPorts(c *Config) {
	for _, x := range []struct{ listen, bind, peers, dialled, advertise string }{
		{"cluster/bind", c.Cluster.Bind, "cluster/peers", c.Cluster.Peers[c.Node.ID], "cluster/advertise"},
		{"consensus/peer/listen", c.Consensus.Peer.Listen, "consensus/peers", c.Consensus.Peers[c.Node.ID], "consensus/peer/advertise"},
	} {
		_, want, dialledErr := net.SplitHostPort(x.dialled)
		_, got, bindErr := net.SplitHostPort(x.bind)
		if dialledErr != nil || bindErr != nil || got == want || c.Single() || l.advertised[x.advertise] {
			continue
		}
		l.wrong(x.listen, "%s does not use the port that other nodes connect to, %s of %s/%d; make them equal, or set %s if the port is forwarded",
			x.bind, x.dialled, x.peers, c.Node.ID, x.advertise)
	}
}

const plaintextPeers = "%s is beyond loopback, and traffic between nodes would not be encrypted; set %s, or allow it with cluster/insecure_peers: true"

func (l *loader) checkPeerTLS(key string, t PeerTLS) {
	if !t.Enabled() && (t.CA != "" || t.Cert != "" || t.Key != "") && !l.tainted(key) {
		l.wrongTLS(key, "needs all of ca, cert and key")
	}
}

// checkPlaintextPeers refuses plaintext between machines unless it is explicitly allowed.
func (l *loader) checkPlaintextPeers(c *Config) {
	l.checkPeerTLS("cluster/tls", c.Cluster.TLS)
	if l.tainted("cluster/tls") { // consensus/peer/tls may have inherited the invalid value
		return
	}
	l.checkPeerTLS("consensus/peer/tls", c.Consensus.Peer.TLS)
	if c.Cluster.InsecurePeers {
		return
	}
	if !c.Cluster.TLS.Enabled() && !loopback(c.Cluster.Bind) {
		l.wrong("cluster/bind", plaintextPeers, c.Cluster.Bind, "cluster/tls")
	}
	if !c.Consensus.Peer.TLS.Enabled() && !loopback(c.Consensus.Peer.Listen) && c.Consensus.Backend != Solo && !l.tainted("consensus/peer/tls") {
		l.wrong("consensus/peer/listen", plaintextPeers, c.Consensus.Peer.Listen, "consensus/peer/tls")
	}
}

func (l *loader) checkConsensus(c *Config) {
	x := c.Consensus
	if x.Timing.ElectionTimeout/2 < x.Timing.Heartbeat {
		l.wrong("consensus/timing/election_timeout", "%v is less than twice the heartbeat, %v", x.Timing.ElectionTimeout, x.Timing.Heartbeat)
	}
	if x.Timing.LeaderLease > x.Timing.ElectionTimeout {
		l.wrong("consensus/timing/leader_lease", "%v is longer than the election timeout, %v", x.Timing.LeaderLease, x.Timing.ElectionTimeout)
	}
	if x.Supervision.BackoffMax < x.Supervision.BackoffMin {
		l.wrong("consensus/supervision/backoff_max", "%v is less than backoff_min, %v", x.Supervision.BackoffMax, x.Supervision.BackoffMin)
	}
	if x.Backend == Solo && !c.Single() && !c.Cluster.Join {
		l.wrong("consensus/backend", "solo supports only one node, but cluster/peers has %d", len(c.Cluster.Peers))
	}
}

func (l *loader) checkKafka(c *Config) {
	k := c.Kafka.Values()
	if !l.tainted("cluster/peers") && !c.Cluster.Join { // a joining node does not know the cluster's size
		l.checkReplication(c, k, int64(len(c.Cluster.Peers)))
	}
	for _, x := range []struct{ low, high, how string }{
		{"group.min.session.timeout.ms", "group.max.session.timeout.ms", "%d is more than %s, %d"},
		{"log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", "%d is more than %s, %d"},
	} {
		if low, high := k.Int64(x.low), k.Int64(x.high); low > high {
			l.wrong("kafka/"+x.low, x.how, low, x.high, high)
		}
	}
	if batch, request := k.Int64("message.max.bytes"), k.Int64("socket.request.max.bytes"); batch > request {
		l.unwise(c, "kafka/message.max.bytes", "%d is more than socket.request.max.bytes, %d", batch, request)
	}
	for _, prefix := range []string{"group.consumer.", "group.share."} {
		if session, beat := k.Int64(prefix+"session.timeout.ms"), k.Int64(prefix+"heartbeat.interval.ms"); session <= beat {
			l.wrong("kafka/"+prefix+"session.timeout.ms", "%d is not more than %sheartbeat.interval.ms, %d", session, prefix, beat)
		}
	}
	if session, beat := k.Int64("broker.session.timeout.ms"), k.Int64("broker.heartbeat.interval.ms"); session/2 < beat {
		l.wrong("kafka/broker.session.timeout.ms", "%d is less than twice broker.heartbeat.interval.ms, %d", session, beat)
	}
	all := metadata.Empty().TopicConfig("", k)
	if from := all.Synonyms("retention.ms")[0]; all.RetentionMillis() == 0 { // Kafka refuses it too; a topic may have retention.ms=0
		l.wrong("kafka/"+from.Name, "0 would delete the records of every topic immediately; use at least 1, or -1 to keep them permanently")
	}
	if size, file := k.Int64("wal.size.bytes"), k.Int64("wal.segment.bytes"); size/2 < file {
		key := "kafka/wal.size.bytes"
		if _, set := l.origins[key]; !set {
			key = "kafka/wal.segment.bytes"
		}
		l.wrong(key, "wal.size.bytes, %d, must be at least twice wal.segment.bytes, %d", size, file)
	}
}

// checkReplication checks the values that are set. The defaults follow the cluster, and always fit.
func (l *loader) checkReplication(c *Config, k metadata.BrokerConfig, nodes int64) {
	for _, name := range []string{settings.DefaultFactor, settings.OffsetsFactor, settings.TransactionsFactor} {
		if n := int64(k.Factor(name)); n > nodes {
			l.unwise(c, "kafka/"+name, "%d is more than the number of nodes, %d", n, nodes)
		}
	}
	for _, x := range []struct{ minISR, factor, effect string }{
		{settings.TransactionsMinISR, settings.TransactionsFactor, "there could be no transactions"},
		{settings.MinISR, settings.DefaultFactor, "nothing could be written with acks=all"},
	} {
		_, set := c.Kafka[x.minISR]
		factor := int64(cmp.Or(k.Factor(x.factor), metadata.UsualReplicas))
		if n := k.Int64(x.minISR); set && n > factor {
			l.unwise(c, "kafka/"+x.minISR, "%d is more than %s, %d: %s", n, x.factor, factor, x.effect)
		}
	}
}

func (l *loader) checkAdmin(c *Config) {
	l.checkListenerTLS("admin/tls", c.Admin.TLS)
	if err := frame.CheckPrefix(c.Admin.Console.PathPrefix); err != nil {
		l.wrong("admin/console/path_prefix", "%v", err)
	}
	l.checkSchemaRegistry(c)
	authenticated := c.AdminNeedsUser() || c.Admin.TLS.requiresCertificate()
	switch {
	case c.Admin.Bind == "":
		l.wrong("admin/bind", "is empty")
	case l.tainted("admin/tls"):
	case c.AdminNeedsUser() && !c.Admin.TLS.Enabled() && !loopback(c.Admin.Bind):
		l.wrong("admin/bind", "%s is beyond loopback, and users' passwords would not be encrypted; set admin/tls, or bind 127.0.0.1", c.Admin.Bind)
	case !authenticated && !loopback(c.Admin.Bind) && !c.Admin.AllowPlaintext:
		l.wrong("admin/bind", "%s is beyond loopback, and any client could use it; set admin/tls with client_auth: require or admin/auth: users, or bind 127.0.0.1, or allow it with admin/allow_plaintext: true", c.Admin.Bind)
	}
}

// loopback reports whether an address is reachable from this machine only.
func loopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return true // already reported as invalid
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

func anyPortOf(addr string) bool {
	_, port, err := net.SplitHostPort(addr)
	return err == nil && port == "0"
}
