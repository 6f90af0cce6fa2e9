package lab

import (
	"cmp"
	"fmt"
	"maps"
	"os"

	"go.yaml.in/yaml/v3"
)

// writeConfig writes the node's config file, as a user would.
func (n *Node) writeConfig() error {
	if err := os.MkdirAll(n.Dir, 0o755); err != nil {
		return err
	}
	brokers, rafts := n.cluster.peers(n.ID)
	consensus := map[string]any{"backend": n.backend}
	if path := n.cluster.External; path != "" {
		external, err := Section{Path: path, Lines: n.cluster.ExternalLines, Args: n.cluster.ExternalArgs, Env: n.cluster.ExternalEnv}.external()
		if err != nil {
			return fmt.Errorf("write the config of node %d: %w", n.ID, err)
		}
		consensus["external"] = external
	}
	if n.role != "" {
		consensus["role"] = n.role
	}
	if err := n.putSections(consensus); err != nil {
		return fmt.Errorf("write the config of node %d: %w", n.ID, err)
	}
	if len(n.cluster.BackendOptions) > 0 {
		consensus["options"] = n.cluster.BackendOptions
	}
	if limit := n.cluster.StartTimeout; limit > 0 {
		consensus["supervision"] = map[string]any{"start_timeout": limit.String()}
	}
	if entries := n.cluster.SnapshotEntries; entries > 0 {
		consensus["log"] = map[string]any{"snapshot_entries": entries, "retain_entries": n.cluster.RetainEntries}
	}
	if len(n.cluster.TopicLimits) > 0 {
		consensus["topics"] = n.cluster.TopicLimits
	}
	kafka := map[string]any{}
	maps.Copy(kafka, n.cluster.Kafka)
	if n.cluster.Replication != "" {
		kafka[ReplicationSetting] = n.cluster.Replication
	}
	listener, admin := map[string]any{"name": "clients", "bind": n.Client}, map[string]any{"bind": n.Admin}
	_, beyondLoopback := n.cluster.Hosts[n.ID]
	if beyondLoopback {
		listener["allow_plaintext"], admin["allow_plaintext"] = true, true
	}
	file := map[string]any{
		"node":      map[string]any{"id": n.ID, "data_dir": n.DataDir()},
		"listeners": []any{listener},
		"admin":     admin,
		"consensus": consensus,
		"kafka":     kafka,
	}
	if len(n.cluster.nodes) > 1 || n.cluster.Joinable {
		cluster := map[string]any{"id": "lab", "bind": n.Broker, "peers": brokers}
		peer := map[string]any{"listen": n.Raft, "advertise": cmp.Or(n.raftProxy, n.Raft)}
		consensus["peers"] = rafts
		consensus["peer"] = peer
		if n.cluster.Proxies {
			cluster["advertise"] = loopback(1) // nothing listens: there is no way around the proxies
		}
		_, triesACLs := kafka["authorizer.enable"]
		if beyondLoopback || (triesACLs && !n.cluster.ClusterTLS) {
			cluster["insecure_peers"] = true
		}
		if n.join != nil {
			seeds := map[int]string{}
			for _, seed := range n.join {
				seeds[seed.ID] = seed.Broker
			}
			cluster["join"], cluster["peers"] = true, seeds
			delete(consensus, "peers")
		}
		if certs := n.cluster.certs; certs != nil {
			cluster["tls"], peer["tls"] = certs.section(n.ID), certs.section(n.ID)
		}
		file["cluster"] = cluster
	}
	if amend := n.cluster.Amend; amend != nil {
		amend(n, file)
	}
	return n.saveConfig(file)
}

// saveConfig replaces the config file atomically, because the node may be reading it.
func (n *Node) saveConfig(file map[string]any) error {
	out, err := yaml.Marshal(file)
	if err != nil {
		return fmt.Errorf("write the config of node %d: %w", n.ID, err)
	}
	return replaceFile(n.ConfigFile(), out)
}

// Edit changes the node's config file and keeps the rest of it. Rejoin and Cluster.SetBackend discard such changes.
func (n *Node) Edit(change func(file map[string]any)) error {
	file, err := n.loadConfig()
	if err != nil {
		return err
	}
	change(file)
	return n.saveConfig(file)
}

func (n *Node) loadConfig() (file map[string]any, err error) {
	content, err := os.ReadFile(n.ConfigFile())
	if err == nil {
		err = yaml.Unmarshal(content, &file)
	}
	if err != nil {
		return nil, fmt.Errorf("read the config of node %d: %w", n.ID, err)
	}
	return file, nil
}

// editConsensus changes the consensus section of the node's config file.
func (n *Node) editConsensus(change func(consensus map[string]any) error) error {
	file, err := n.loadConfig()
	if err != nil {
		return err
	}
	consensus, ok := file["consensus"].(map[string]any)
	if !ok {
		return fmt.Errorf("the config of node %d has no consensus section", n.ID)
	}
	if err := change(consensus); err != nil {
		return fmt.Errorf("change the config of node %d: %w", n.ID, err)
	}
	return n.saveConfig(file)
}

// SetBackend changes consensus/backend in the node's config file. It takes effect with Reload or a restart.
func (n *Node) SetBackend(name string) error {
	n.backend = name
	return n.editConsensus(func(consensus map[string]any) error {
		consensus["backend"] = name
		return nil
	})
}

// SetRole changes consensus/role in the node's config file.
func (n *Node) SetRole(role string) error {
	n.role = role
	return n.editConsensus(func(consensus map[string]any) error {
		consensus["role"] = role
		return nil
	})
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
