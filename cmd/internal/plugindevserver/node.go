package plugindevserver

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/node/configs"
)

// stopTimeout is how long an orderly stop of a node may take.
const stopTimeout = 15 * time.Second

// backendName is the plugin's name in the nodes' config files.
const backendName = "external"

// newCluster returns nodes whose ports and data are kept across builds of the plugin. They share our process group, so
// terminal signals reach them too.
func (b *bench) newCluster(nodes int) (*lab.Cluster, error) {
	return lab.New(lab.Options{
		Binary: b.cfg.Quorate, Dir: b.dir, Backend: backendName, Nodes: nodes, StartTimeout: b.cfg.StartTimeout,
		Env:     append(inherited(os.Environ()), b.mark),
		WorkDir: ".", // the plugin's options may hold relative paths
	})
}

// configure changes a node's config file to run a plugin.
func configure(n *lab.Node, plugin executable, section lab.Section, level string) error {
	section.Path, section.SHA256 = plugin.path, plugin.sha256
	if err := n.SetExternal(section); err != nil {
		return err
	}
	return n.Edit(func(file map[string]any) {
		file["log"] = map[string]any{"level": level, "format": "text"}
		if cluster, ok := file["cluster"].(map[string]any); ok {
			cluster["id"] = "workbench"
		}
		if consensus, ok := file["consensus"].(map[string]any); ok && len(section.Options) > 0 {
			consensus["options"] = section.Options
		}
	})
}

// inherited returns the environment for a node. In a container, the settings in env are those of the container's own
// node, and would override the config file.
func inherited(env []string) []string {
	if !configs.InContainer(env) {
		return env
	}
	return append(slices.DeleteFunc(env, configs.IsSetting), configs.ContainerVariable+"=false")
}

// stopNode stops a node if it is running, and kills it if that takes too long.
func stopNode(n *lab.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	if n.Running() {
		_ = n.Stop(ctx) // its log says why it failed, and End covers a timeout
	}
	return n.End()
}

// plainName matches the names that need no quotes in a command.
var plainName = regexp.MustCompile(`^[\w.-]+$`)

// nameForTopics returns the value of quorate.replication that chooses a plugin. That is its own name, unless it is taken.
func nameForTopics(plugin string) string {
	name := strings.ToLower(plugin)
	if configs.IsBuiltIn(name) || name == "isr" || !plainName.MatchString(name) {
		return backendName
	}
	return name
}
