package lab

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

const (
	// ReplicationSetting is the setting of topics and brokers that names the mechanism of replication.
	ReplicationSetting = verifiableload.ReplicationSetting
	// ISR is its value for in-sync replicas. Any other value names a backend.
	ISR = verifiableload.ISR
)

// topicsSuffix follows a backend's name in the name of its directory for topics.
const topicsSuffix = "@topics"

// TopicsDir returns the directory in which a backend keeps its logs for the node's topics.
func (n *Node) TopicsDir(backend string) string {
	return filepath.Join(n.DataDir(), "consensus", backend+topicsSuffix)
}

// carries reports whether a plugin has opened the directory for topics of a backend; an empty name matches any backend.
// It does not ask the broker, which may be paused.
func carries(pid int, backend string) bool {
	return slices.ContainsFunc(openFiles(pid), func(name string) bool { return strings.Contains(name, backend+topicsSuffix+"/") })
}

// TopicPluginPID returns the process id of the plugin with which a backend carries topics on the node.
func (n *Node) TopicPluginPID(backend string) (int, error) {
	pids, err := n.PluginPIDs()
	if err != nil {
		return 0, err
	}
	i := slices.IndexFunc(pids, func(pid int) bool { return carries(pid, backend) })
	if i < 0 {
		return 0, fmt.Errorf("node %d has no process of %s for topics", n.ID, backend)
	}
	return pids[i], nil
}

// KillTopicPlugin sends SIGKILL to the plugin with which a backend carries topics.
func (n *Node) KillTopicPlugin(backend string) error {
	pid, err := n.TopicPluginPID(backend)
	if err != nil {
		return err
	}
	return syscall.Kill(pid, syscall.SIGKILL)
}

// PauseTopicPlugin is like PausePlugin, for the plugin with which a backend carries topics.
func (n *Node) PauseTopicPlugin(backend string) (resume func() error, err error) {
	pid, err := n.TopicPluginPID(backend)
	if err != nil {
		return nil, err
	}
	return pausePlugin(pid)
}
