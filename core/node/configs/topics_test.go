package configs

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

func TestTopicsPeerOf(t *testing.T) {
	const cluster = `cluster: {insecure_peers: true, bind: "0.0.0.0:7001", peers: {1: "b1:7001", 2: "b2:7001"}}`
	tests := []struct {
		name, file, backend string
		own                 BackendPeer
		taken               []int
		want                string
	}{
		{"etcd-raft", cluster, "etcd-raft", BackendPeer{}, nil, "0.0.0.0:7601 b1:7601"},
		{"hashicorp-raft", cluster, "hashicorp-raft", BackendPeer{}, nil, "0.0.0.0:7701 b1:7701"},
		{"a plugin", cluster, "toy", BackendPeer{}, []int{500, 800}, "0.0.0.0:7801 b1:7801"},
		{"a fourth plugin", cluster, "toy", BackendPeer{}, []int{700, 800, 900}, "only 3 plugins have a default port for topics: set consensus/backends/toy/topics/listen"},
		{"with its own port", cluster, "toy", BackendPeer{Listen: ":8000"}, []int{700, 800, 900}, ":8000 b1:8000"},
		{"a single node", `consensus: {backend: solo, peer: {listen: "10.0.0.1:1"}}`, "etcd-raft", BackendPeer{}, nil, "127.0.0.1:0 127.0.0.1:0"},
		{"one that others may join", `cluster: {bind: "127.0.0.1:7001"}`, "etcd-raft", BackendPeer{}, nil, "127.0.0.1:7601 127.0.0.1:7601"},
		{"plaintext", `{cluster: {bind: "127.0.0.1:7001"}, consensus: {backend: solo, peer: {listen: "10.0.0.1:1"}}}`, "etcd-raft", BackendPeer{}, nil, "10.0.0.1:501 is beyond loopback"},
		{"a port in use", cluster + "\nadmin: {bind: \"127.0.0.1:7601\"}", "etcd-raft", BackendPeer{}, nil, "0.0.0.0:7601 is also used by admin/bind: set consensus/backends/etcd-raft/topics/listen to another port"},
		{"no such port", `cluster: {bind: "127.0.0.1:65400"}`, "etcd-raft", BackendPeer{}, nil, "127.0.0.1:65500 plus 500 is not a port: set consensus/backends/etcd-raft/topics/listen"},
	}
	for _, tt := range tests {
		cfg := mustLoad(t, tt.file)
		p, err := cfg.TopicsPeerOf(tt.backend, tt.own, TopicsPortOffset(tt.backend, tt.taken))
		got := p.Listen + " " + p.Advertise
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), ", and")
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestTopicBackends(t *testing.T) {
	plugin := "{external: " + somePlugin + "}"
	cfg := mustLoad(t, "consensus: {backends: {My-Raft: "+plugin+", ISR: "+plugin+", Solo: "+plugin+"}}")
	if got, want := fmt.Sprint(cfg.TopicBackends()), "map[etcd-raft:etcd-raft hashicorp-raft:hashicorp-raft my-raft:My-Raft solo:solo]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestDefaultReplicationNamesABackend(t *testing.T) {
	for typed, want := range map[string]string{
		"My-Raft": "", "ISR": "", "": "",
		"the-name-of-its-plugin": "", "solo": `"solo" is not one of`,
		"etcd-raft": "", "hashicorp-raft": "127.0.0.1:7701 is also used by admin/bind",
	} {
		src := source(t, txtar.Parse([]byte("-- quorate.yaml --\nconsensus: {backends: {My-Raft: {external: "+somePlugin+"}}}")))
		src.Env = append(src.Env, "QUORATE_CLUSTER__BIND=127.0.0.1:7001", "QUORATE_ADMIN__BIND=127.0.0.1:7701", "QUORATE_KAFKA__QUORATE_REPLICATION="+typed)
		if _, err := Load(src); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", typed, err, want)
		}
	}
	const want = `"etcd" is not one of isr, etcd-raft, hashicorp-raft`
	_, err := Load(source(t, txtar.Parse([]byte("-- quorate.yaml --\nkafka: {quorate.replication: etcd}"))))
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("without a plugin: got %v, want %q", err, want)
	}
}
