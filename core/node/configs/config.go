package configs

import "time"

// Config is everything that an operator can set.
//
// The tags are the schema: koanf names the key, kind says what a value must look like (values.go),
// doc is what Explain and quorate.yaml show.
type Config struct {
	Node      Node       `koanf:"node"      doc:"This node."`
	Listeners []Listener `koanf:"listeners" doc:"Where Kafka clients connect."`
	Cluster   Cluster    `koanf:"cluster"   doc:"The brokers of the cluster. A single node does not need this section."`
	Consensus Consensus  `koanf:"consensus" doc:"The backend that keeps the metadata log."`
	Admin     Admin      `koanf:"admin"     doc:"HTTP for operators."`
	Tiering   Tiering    `koanf:"tiering"   doc:"The object store for topics with remote.storage.enable=true. All nodes need the same one."`
	FirstUser FirstUser  `koanf:"first_user" doc:"A user that is created at startup if the cluster has never had one."`
	Mirror    Mirror     `koanf:"mirror"    doc:"Other clusters, whose topics \"quorate mirror\" copies with the same offsets."`
	Kafka     Kafka      `koanf:"kafka"     doc:"Kafka's broker settings, by Kafka's names."`
	Log       Log        `koanf:"log"       doc:"The broker's log, on stderr."`

	// Origins records where the value of a key comes from: file, environment or flag. Keys left at
	// their defaults are omitted.
	Origins map[string]Origin `koanf:"-"`

	// Warnings are for the operator, one sentence each: settings that are valid but may be
	// unintended.
	Warnings []string `koanf:"-"`
}

// Node identifies this node and its data directory.
type Node struct {
	ID      int32  `koanf:"id"       kind:"int" min:"1" max:"2147483647" doc:"Unique in the cluster and never reused. The data directory is tied to it."`
	Rack    string `koanf:"rack"     kind:"text" doc:"Rack or zone of this node. Replicas of a partition are spread over racks."`
	DataDir string `koanf:"data_dir" kind:"path" doc:"Directory for all data; relative to the working directory."`

	AllowUnsynced bool `koanf:"allow_unsynced" kind:"bool" doc:"Allows a file system that cannot sync directories, on which a power cut can lose acknowledged records."`
}

// Listener is a socket for Kafka clients.
type Listener struct {
	Name           string      `koanf:"name"      kind:"text" doc:"For logs and metrics; unique."`
	Bind           string      `koanf:"bind"      kind:"bind" doc:"host:port to listen on."`
	Advertise      string      `koanf:"advertise" kind:"address" doc:"host:port that clients connect to; empty: the same as bind."`
	TLS            ListenerTLS `koanf:"tls"       doc:"TLS is on if cert and key are set."`
	SASL           []string    `koanf:"sasl"      kind:"list" doc:"If set, clients must authenticate with one of these: SCRAM-SHA-512, SCRAM-SHA-256, PLAIN (needs tls), OAUTHBEARER."`
	AllowPlaintext bool        `koanf:"allow_plaintext" kind:"bool" doc:"Allows this listener beyond loopback without TLS or without authentication, or beside listeners with logins while ACLs are off."`
}

// ListenerTLS is the TLS configuration of a client listener.
type ListenerTLS struct {
	CA         string `koanf:"ca"          kind:"file" doc:"PEM file of the authorities that sign clients' certificates."`
	Cert       string `koanf:"cert"        kind:"file" doc:"PEM file of this listener's certificate."`
	Key        string `koanf:"key"         kind:"file" doc:"PEM file of the certificate's key."`
	ClientAuth string `koanf:"client_auth" kind:"choice" of:"none request require" doc:"Whether clients need a certificate: none, request (optional) or require."`
}

// Enabled reports whether the listener speaks TLS.
func (t ListenerTLS) Enabled() bool { return t.Cert != "" && t.Key != "" }

// PeerTLS is the identity that this node presents to its peers. Both sides are verified.
type PeerTLS struct {
	CA          string   `koanf:"ca"           kind:"file" doc:"PEM file of the authority that signs the nodes' certificates."`
	Cert        string   `koanf:"cert"         kind:"file" doc:"PEM file of this node's certificate."`
	Key         string   `koanf:"key"          kind:"file" doc:"PEM file of the certificate's key."`
	ServerName  string   `koanf:"server_name"  kind:"text" doc:"Name that the other nodes' certificates must have; empty: the host of their address."`
	AllowedSANs []string `koanf:"allowed_sans" kind:"list" doc:"If set, only certificates with one of these names are accepted."`
}

// Enabled reports whether the nodes speak TLS with each other.
func (t PeerTLS) Enabled() bool { return t.CA != "" && t.Cert != "" && t.Key != "" }

// Cluster describes the brokers that form the cluster.
type Cluster struct {
	ID            string           `koanf:"id"        kind:"text" doc:"Name of the cluster. A node refuses to join a cluster with another name."`
	Join          bool             `koanf:"join"      kind:"bool" doc:"Whether this node joins a running cluster instead of starting a new one with its peers. It can stay true afterwards."`
	Bind          string           `koanf:"bind"      kind:"bind" doc:"host:port to listen on for other brokers; a single node needs it only so that others can join."`
	Advertise     string           `koanf:"advertise" kind:"address" doc:"host:port that the other brokers connect to; empty: this node's entry in peers."`
	Peers         map[int32]string `koanf:"peers"     kind:"address" doc:"Every broker, including this one, as id: host:port. To join a cluster, one or more of its brokers."`
	TLS           PeerTLS          `koanf:"tls"       doc:"Mutual TLS between brokers; on if ca, cert and key are set."`
	InsecurePeers bool             `koanf:"insecure_peers" kind:"bool" doc:"Allows ports between nodes without TLS, beyond loopback or beside logins and ACLs. Any client of these ports may read and change everything."`
}

// Consensus is the backend and its process.
type Consensus struct {
	Backend     string             `koanf:"backend"     kind:"name" doc:"solo (one node, not replicated), etcd-raft, hashicorp-raft, the path of a plugin, external, or a name in backends. To switch a running cluster, change it on every node and send SIGHUP."`
	Role        string             `koanf:"role"        kind:"choice" of:"auto voter observer" doc:"What a joining node becomes: voter, observer (it runs no backend), or auto (a voter while there are fewer than five)."`
	External    External           `koanf:"external"    doc:"A backend that is not built in. \"quorate plugin info PATH\" prints this section."`
	Backends    map[string]Backend `koanf:"backends" doc:"Backends by name, each with its own external, options, peer and topics. A built-in backend needs no entry."`
	Peer        Peer               `koanf:"peer"        doc:"Connections between the backends of the nodes."`
	Peers       map[int32]string   `koanf:"peers"       kind:"address" doc:"The backend of every node, as id: host:port; empty: the addresses in cluster/peers, with the port plus 100."`
	Incarnation string             `koanf:"incarnation" kind:"text" doc:"Normally empty, because a joining node learns it from the cluster. Otherwise the value that \"quorate consensus recover\" printed."`
	Timing      Timing             `koanf:"timing"      doc:"How quickly a lost leader is replaced."`
	Log         ConsensusLog       `koanf:"log"         doc:"How much of the metadata log is kept."`
	Topics      Topics             `koanf:"topics"      doc:"How much a backend keeps in its log for the topics that it replicates."`
	Options     map[string]any     `koanf:"options"     doc:"The backend's own settings, checked by the backend. Those of another built-in backend are ignored."`
	Supervision Supervision        `koanf:"supervision" doc:"How the backend's process is supervised."`

	// TypedPath is the path that consensus/backend had, if Load has moved it to External.
	TypedPath string `koanf:"-"`
}

// Backend is the section of one backend.
type Backend struct {
	External External       `koanf:"external" doc:"The plugin, unless the backend is built in."`
	Options  map[string]any `koanf:"options" doc:"This backend's own settings. They override consensus/options."`
	Peer     BackendPeer    `koanf:"peer" doc:"This backend's listener."`
	Topics   TopicsPeer     `koanf:"topics" doc:"This backend's listener for the topics that it replicates. It has the TLS of peer."`
}

// BackendPeer overrides Peer for one backend.
type BackendPeer struct {
	Listen    string  `koanf:"listen" kind:"bind" doc:"host:port to listen on after a switch to this backend; empty: consensus/peer/listen plus 100 for etcd-raft, 200 for hashicorp-raft, and 300 or 400 for a plugin. A node's first backend always uses consensus/peer."`
	Advertise string  `koanf:"advertise" kind:"address" doc:"host:port that the other backends connect to; empty: the host of consensus/peer/advertise, with the port of listen."`
	TLS       PeerTLS `koanf:"tls" doc:"Mutual TLS between backends; empty: the same as consensus/peer/tls."`
}

// TopicsPeer is the listener of a backend's process for topics.
type TopicsPeer struct {
	Listen    string `koanf:"listen" kind:"bind" doc:"host:port to listen on while the backend replicates topics; empty: consensus/peer/listen plus 500 for etcd-raft, 600 for hashicorp-raft, and 700, 800 or 900 for a plugin."`
	Advertise string `koanf:"advertise" kind:"address" doc:"host:port that the other nodes connect to; empty: the host of consensus/peer/advertise, with the port of listen."`
}

// External is a backend that is not part of this binary.
type External struct {
	Path   string            `koanf:"path"   kind:"path" doc:"The executable, unless consensus/backend is its path."`
	SHA256 string            `koanf:"sha256" kind:"sha256" doc:"Its checksum. An executable with a different one is not started."`
	Lines  bool              `koanf:"lines"  kind:"bool" doc:"It is an algorithm or a store's driver that speaks lines of JSON, and not gRPC."`
	Args   []string          `koanf:"args"   kind:"list" doc:"Its arguments, as a list."`
	Env    map[string]string `koanf:"env"    kind:"text" doc:"Additional environment variables."`
}

// Peer is the backend's own listener.
type Peer struct {
	Listen    string  `koanf:"listen"    kind:"bind" doc:"host:port to listen on; empty: the host of cluster/bind, with this node's port in consensus/peers, or else the port of cluster/bind plus 100."`
	Advertise string  `koanf:"advertise" kind:"address" doc:"host:port that the other backends connect to; empty: this node's entry in consensus/peers."`
	TLS       PeerTLS `koanf:"tls"       doc:"Mutual TLS between backends; empty: the same as cluster/tls."`
}

// Timing controls heartbeats and elections.
type Timing struct {
	Heartbeat       time.Duration `koanf:"heartbeat"        kind:"duration" min:"1ms" doc:"Time between the leader's heartbeats."`
	ElectionTimeout time.Duration `koanf:"election_timeout" kind:"duration" min:"10ms" doc:"Time without a heartbeat after which a new leader is elected; at least twice the heartbeat."`
	LeaderLease     time.Duration `koanf:"leader_lease"     kind:"duration" doc:"How long a leader continues without a quorum; 0s: half the election timeout."`
}

// ConsensusLog bounds the metadata log.
type ConsensusLog struct {
	SnapshotEntries int `koanf:"snapshot_entries" kind:"int" min:"10" doc:"Number of entries after which a snapshot is taken; 16 MiB of entries also trigger one."`
	RetainEntries   int `koanf:"retain_entries"   kind:"int" min:"1" doc:"Number of entries kept before the snapshot, for nodes that were offline. A node that is further behind gets the snapshot."`
}

// Topics bounds the logs in which backends keep records.
type Topics struct {
	CheckpointBytes    int64         `koanf:"checkpoint_bytes"    kind:"size" min:"65536" doc:"Bytes of records after which the partitions are synced, so that the backend can trim its log."`
	CheckpointInterval time.Duration `koanf:"checkpoint_interval" kind:"duration" min:"10ms" doc:"Time after which that happens anyway, if anything was written."`
	MaxLagTime         time.Duration `koanf:"max_lag_time"        kind:"duration" min:"2s" doc:"How long a replica may keep the log from being trimmed. Its partitions then fall back to in-sync replicas until it has caught up."`
	MaxLagBytes        int64         `koanf:"max_lag_bytes"       kind:"size" min:"65536" doc:"The same limit in bytes of untrimmed log; at least twice checkpoint_bytes."`
}

// Supervision controls how the backend's process is monitored and restarted.
type Supervision struct {
	StartTimeout   time.Duration `koanf:"start_timeout"   kind:"duration" min:"100ms" doc:"Time from the start of the process to its first response."`
	HealthInterval time.Duration `koanf:"health_interval" kind:"duration" min:"10ms" doc:"Time between health checks."`
	HangAfter      time.Duration `koanf:"hang_after"      kind:"duration" min:"100ms" doc:"Time without progress after which the process is killed and restarted."`
	StopGrace      time.Duration `koanf:"stop_grace"      kind:"duration" min:"1ms" doc:"Time for an orderly stop before the process is killed."`
	BackoffMin     time.Duration `koanf:"backoff_min"     kind:"duration" min:"1ms" doc:"Pause before the first restart; doubled each time."`
	BackoffMax     time.Duration `koanf:"backoff_max"     kind:"duration" min:"1ms" doc:"Longest pause before a restart."`
	CrashLimit     int           `koanf:"crash_limit"     kind:"int" min:"1" doc:"Number of crashes per minute above which every pause is the longest one."`
}

// Admin is the HTTP listener for operators.
type Admin struct {
	Bind             string      `koanf:"bind" kind:"bind" doc:"host:port of the web console, /metrics, /livez, /readyz, /consensus and /debug/pprof."`
	TLS              ListenerTLS `koanf:"tls" doc:"TLS is on if cert and key are set."`
	Auth             string      `koanf:"auth" kind:"choice" of:"auto users none" doc:"users: everything but /livez and /readyz needs a user of the cluster. none: it does not. auto: users if a listener has sasl; otherwise the logins and ACLs of the Kafka listeners apply to all but the probes and /metrics."`
	AllowedHosts     []string    `koanf:"allowed_hosts" kind:"list" doc:"Host names, such as that of a proxy, by which a listener without TLS may be reached, besides localhost and the name of this machine. The console refuses other names. So do the other paths, if they need no user and the listener is on loopback or this is set."`
	AllowPlaintext   bool        `koanf:"allow_plaintext" kind:"bool" doc:"Allows this listener beyond loopback without authentication."`
	ForwardedIsLocal bool        `koanf:"forwarded_is_local" kind:"bool" doc:"Counts requests that a proxy on this machine forwards as local. If local requests need no login, everyone whom the proxy admits can then use the console and change the cluster."`
	Console          Console     `koanf:"console" doc:"The web console, at / of this listener. People have the rights there that they have on the Kafka listeners."`
	Metrics          Metrics     `koanf:"metrics" doc:"The metrics that name topics and groups, in /metrics and /metrics/cluster."`
}

// Metrics limits the metrics that name topics and groups.
type Metrics struct {
	MaxTopics    int  `koanf:"max_topics" kind:"int" min:"0" doc:"Number of topics, the largest first, that have series in /metrics; each has four."`
	ShowAllNames bool `koanf:"show_all_names" kind:"bool" doc:"Shows every topic and group to any scraper. Otherwise a scraper sees those that its ACLs let it describe."`
}

// Console is the web console.
type Console struct {
	Mode       string `koanf:"mode" kind:"choice" of:"on read-only off" doc:"on, read-only (it changes nothing, whatever the ACLs allow) or off."`
	Anonymous  string `koanf:"anonymous" kind:"choice" of:"auto local none" doc:"Who may use the console without a login, if a Kafka listener needs none. auto: visitors who could reach that listener. local: only those on this machine. none: no visitor."`
	PathPrefix string `koanf:"path_prefix" kind:"text" doc:"The path, such as /kafka, below which a proxy serves the console. Not needed if the proxy removes it from requests."`

	SchemaRegistry SchemaRegistry `koanf:"schema_registry" doc:"The registry with which the console decodes Avro, Protobuf and JSON Schema."`
}

// FirstUser is the initial administrator of a new cluster.
type FirstUser struct {
	Name         string `koanf:"name" kind:"text" doc:"The user's name. List it in kafka/super.users to make it an administrator."`
	PasswordFile string `koanf:"password_file" kind:"path" doc:"File with the password. It can be deleted once the user exists."`
}

// Log is the broker's own log.
type Log struct {
	Level  string `koanf:"level"  kind:"choice" of:"debug info warn error" doc:"Lowest level that is logged: debug, info, warn or error."`
	Format string `koanf:"format" kind:"choice" of:"auto text json" doc:"text, json or auto. auto is coloured on a terminal and text otherwise."`
}
