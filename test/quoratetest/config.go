package quoratetest

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/core/node/configs"
)

// The values of Config.Backend.
const (
	EtcdRaft      = "etcd-raft"
	HashicorpRaft = "hashicorp-raft"
)

// Config describes a cluster. The zero value is a single broker without topics.
type Config struct {
	// Nodes is 1 or 3; 0 means 1. With 3, topics have three replicas, of which two must be in sync.
	Nodes int
	// Backend is the consensus backend of the metadata log; empty means EtcdRaft.
	Backend string
	// Topics are created at the start. The values are their numbers of partitions.
	Topics map[string]int
	// Settings are broker settings by their Kafka names, such as "auto.create.topics.enable". The defaults are those of
	// `quorate serve --dev`, with a smaller commit log.
	Settings map[string]string
	// Log, if set, receives the log of all nodes, one line at a time. For a test, use t.Output().
	Log io.Writer
}

// filled returns c with its defaults, or what is wrong with it.
func (c Config) filled() (Config, error) {
	c.Nodes, c.Backend = cmp.Or(c.Nodes, 1), cmp.Or(c.Backend, EtcdRaft)
	if c.Nodes != 1 && c.Nodes != 3 {
		return c, fmt.Errorf("Config.Nodes is %d: use 1, or 3 for a cluster that survives the loss of a node", c.Nodes)
	}
	if backends[c.Backend] == nil {
		return c, fmt.Errorf("Config.Backend is %q: use %q or %q", c.Backend, EtcdRaft, HashicorpRaft)
	}
	return c, nil
}

// smallFiles keeps the commit log of a node, which is preallocated, at 64 MiB.
var smallFiles = map[string]string{"wal.segment.bytes": "16777216", "wal.size.bytes": "67108864"}

const backendSegmentBytes = 4 << 20

// section is a part of a config file.
type section = map[string]any

// load returns the configuration of a node with its files in dir. It goes through a config file, so that settings are
// checked and completed as they are for a server.
func (c Config) load(id int, all map[int]addresses, dir string) (configs.Config, error) {
	content, err := yaml.Marshal(c.file(id, all, dir))
	if err != nil {
		return configs.Config{}, err
	}
	path := dir + ".yaml"
	if err := os.WriteFile(path, content, 0o600); err != nil {
		return configs.Config{}, err
	}
	cfg, err := configs.Load(configs.Source{Path: path, Dev: true})
	problems, ok := errors.AsType[*configs.Problems](err)
	if !ok {
		return cfg, err
	}
	var messages []string // without their positions in a file that the caller never sees
	for _, p := range problems.List {
		messages = append(messages, strings.ReplaceAll(p.Message, "kafka/", ""))
	}
	return cfg, fmt.Errorf("Config.Settings: %s", strings.Join(messages, "; "))
}

func (c Config) file(id int, all map[int]addresses, dir string) section {
	own, kafka := all[id], maps.Clone(smallFiles)
	maps.Copy(kafka, c.Settings)
	consensus := section{"backend": c.Backend, "options": section{"log_segment_bytes": backendSegmentBytes}}
	file := section{
		"node":      section{"id": id, "data_dir": dir},
		"listeners": []section{{"name": "clients", "bind": own.clients}},
		"admin":     section{"bind": own.admin},
		"consensus": consensus,
		"kafka":     kafka,
	}
	if len(all) == 1 {
		return file
	}
	brokers, replicas := map[int]string{}, map[int]string{}
	for id, a := range all {
		brokers[id], replicas[id] = a.cluster, a.metadata
	}
	file["cluster"], consensus["peers"] = section{"peers": brokers}, replicas
	consensus["backends"] = section{
		EtcdRaft:      section{"topics": section{"listen": own.etcdTopics}},
		HashicorpRaft: section{"topics": section{"listen": own.hashicorpTopics}},
	}
	return file
}
