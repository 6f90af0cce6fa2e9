package configs

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"
)

var somePlugin = `{path: /opt/toy, sha256: "` + strings.Repeat("0", 64) + `"}`

func mustLoad(t *testing.T, file string) Config {
	t.Helper()
	cfg, err := Load(source(t, txtar.Parse([]byte("-- quorate.yaml --\n"+file))))
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestPeerOf(t *testing.T) {
	const cluster = `cluster: {insecure_peers: true, bind: "0.0.0.0:7001", peers: {1: "b1:7001", 2: "b2:7001"}}`
	tests := []struct {
		name, file, backend string
		own                 BackendPeer
		offset              int
		want                string
	}{
		{"the first backend", cluster, "etcd-raft", BackendPeer{Listen: "b1:1"}, 0, "0.0.0.0:7101 b1:7101"},
		{"etcd-raft", cluster, "etcd-raft", BackendPeer{}, PortOffset("etcd-raft", 200), "0.0.0.0:7201 b1:7201"},
		{"hashicorp-raft", cluster, "hashicorp-raft", BackendPeer{}, PortOffset("hashicorp-raft", 0), "0.0.0.0:7301 b1:7301"},
		{"a plugin", cluster, "toy", BackendPeer{}, PortOffset("toy", 400), "0.0.0.0:7401 b1:7401"},
		{"a plugin after a plugin", cluster, "toy", BackendPeer{}, PortOffset("toy", 300), "0.0.0.0:7501 b1:7501"},
		{"its own port", cluster, "toy", BackendPeer{Listen: ":8000"}, 300, ":8000 b1:8000"},
		{"its own interface", cluster, "toy", BackendPeer{Listen: "10.0.0.2:8000"}, 300, "10.0.0.2:8000 10.0.0.2:8000"},
		{"only advertised", cluster, "toy", BackendPeer{Advertise: "raft1:8000"}, 300, "0.0.0.0:8000 raft1:8000"},
		{"forwarded", cluster, "toy", BackendPeer{Listen: ":1", Advertise: "nat:2"}, 300, ":1 nat:2"},
		{"any port", "node: {id: 1}", "etcd-raft", BackendPeer{}, 100, "127.0.0.1:0 127.0.0.1:0"},
		{"no such port", `cluster: {bind: "127.0.0.1:65400"}`, "etcd-raft", BackendPeer{}, 100, "127.0.0.1:65500 plus 100 is not a port: set consensus/backends/etcd-raft/peer/listen"},
		{"plaintext while solo is chosen", `consensus: {backend: solo, peer: {listen: "10.0.0.1:1"}}`, "etcd-raft", BackendPeer{}, 0, "10.0.0.1:1 is beyond loopback"},
	}
	for _, tt := range tests {
		cfg := mustLoad(t, tt.file)
		p, err := cfg.PeerOf(tt.backend, tt.own, tt.offset)
		got := p.Listen + " " + p.Advertise
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), ", and")
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestDefinitionOptions(t *testing.T) {
	const shared = "options: {log_store: seglog, log_cache_bytes: 1, log_segment_bytes: 2, colour: red}"
	tests := []struct{ name, consensus, backend, want string }{
		{"chosen: also what no backend knows", "backend: etcd-raft", "etcd-raft", "{colour: red, log_cache_bytes: 1, log_segment_bytes: 2}"},
		{"not chosen", "backend: etcd-raft", "hashicorp-raft", "{log_segment_bytes: 2, log_store: seglog}"},
		{"after a plugin", "backend: solo, external: " + somePlugin, "solo", "{}"},
		{"before a plugin", "backend: external, external: " + somePlugin, "etcd-raft", "{}"},
		{"the section wins", "backends: {hashicorp-raft: {options: {log_store: raft-wal}}}", "hashicorp-raft", "{log_segment_bytes: 2, log_store: raft-wal}"},
		{"a named plugin", "backends: {toy: {options: {a: 1}, external: " + somePlugin + "}}", "toy+other", "{a: 1}"},
	}
	for _, tt := range tests {
		cfg := mustLoad(t, "consensus: {"+shared+", "+tt.consensus+"}")
		if b, ok := cfg.Definition(tt.backend); !ok || text(b.Options) != tt.want {
			t.Errorf("%s: got %s, %t, want %s", tt.name, text(b.Options), ok, tt.want)
		}
	}
}

func TestBackendsFromEnvironmentAndFlags(t *testing.T) {
	cfg := mustLoad(t, "consensus: {backends: {My-Raft: {external: "+somePlugin+`}}}
-- env --
QUORATE_CONSENSUS__BACKENDS__MY_RAFT__EXTERNAL__ENV__RUST_LOG=info
QUORATE_CONSENSUS__BACKENDS__ETCD_RAFT__PEER__LISTEN=127.0.0.1:8000
QUORATE_CONSENSUS__ROLE=observer
-- flags --
--backend=My-Raft --set=consensus/backends/My-Raft/options/depth=3
`)
	want := []string{
		"consensus/backend", "consensus/backends/My-Raft/external/env/RUST_LOG", "consensus/backends/My-Raft/options/depth",
		"consensus/backends/etcd-raft/peer/listen", "consensus/role",
	}
	plain := mustLoad(t, "consensus: {backends: {My-Raft: {external: "+somePlugin+"}, etcd-raft: {peer: {listen: ''}}}}")
	if diff := cmp.Diff(want, Changed(plain, cfg)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestJoinable(t *testing.T) {
	for file, want := range map[string]bool{
		"node: {id: 1}":                                                         false,
		`cluster: {bind: "127.0.0.1:7001"}`:                                     true,
		`cluster: {peers: {1: "127.0.0.1:7001"}}`:                               true,
		`cluster: {bind: "0.0.0.0:7001", insecure_peers: true}`:                 false,
		`cluster: {bind: "127.0.0.1:9092"}`:                                     false,
		`{cluster: {bind: "127.0.0.1:7001"}, kafka: {authorizer.enable: true}}`: false,
		`{cluster: {bind: "127.0.0.1:7001"}, listeners: [{name: a, bind: "127.0.0.1:1", sasl: [SCRAM-SHA-256]}], kafka: {authorizer.enable: false}}`: false,
		`{cluster: {bind: "127.0.0.1:7001", insecure_peers: true}, kafka: {authorizer.enable: true}}`:                                                true,
	} {
		if cfg := mustLoad(t, file); cfg.Joinable() != want {
			t.Errorf("%s: got %t, want %t", file, !want, want)
		}
	}
}

func TestForPlugin(t *testing.T) {
	t.Parallel()
	if got := ForPlugin("external", "../a b@1"); got != "external+---a-b-1" || SectionOf(got) != "external" {
		t.Errorf("got %q of section %q", got, SectionOf(got))
	}
}
