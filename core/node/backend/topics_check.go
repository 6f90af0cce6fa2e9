package backend

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// WarnOfLeavingTopics returns a warning for each backend that has topics in the data directory, and that cfg would take away
// from them. The node may be running. It may start plugins to query them.
func WarnOfLeavingTopics(ctx context.Context, cfg configs.Config) (warnings []string, _ error) {
	stored, err := datadir.TopicBackendsOf(cfg.Node.DataDir)
	if err != nil {
		return nil, err
	}
	for _, name := range stored {
		found, err := survey{cfg: cfg, only: name, outside: true}.run(ctx)
		if err != nil {
			return nil, err
		}
		c := found[name]
		if why := c.whyTopicsLeave(); why != "" {
			warnings = append(warnings, fmt.Sprintf("the topics on %s would return to in-sync replicas: %s", c.name(), why))
		}
	}
	return warnings, nil
}

// name returns what to call c in a message.
func (c candidate) name() string { return humanize.Backend(c.offer.Backend, c.Plugin) }

// whyTopicsLeave returns why the topics that are on c cannot stay there, or "".
func (c candidate) whyTopicsLeave() string {
	switch {
	case !c.hasTopics:
		return ""
	case c.removed:
		key := configs.ExternalKey(c.offer.Backend)
		settings := fmt.Sprintf("%s/path to %s", key, c.External.Path)
		if c.External.Lines {
			settings += fmt.Sprintf(", %s/lines to true", key)
		}
		return fmt.Sprintf("the config file does not define that backend; to keep them on it, set %s, and %s/sha256 to %s", settings, key, c.External.SHA256)
	}
	return c.offer.Unable
}

// DiagnoseDefaultReplication checks a default of quorate.replication that names no section, and so must be the name that a plugin
// reports. It starts the plugins to ask them, and accepts the value if one cannot say.
func DiagnoseDefaultReplication(ctx context.Context, cfg configs.Config) []consensus.Diagnostic {
	name, sections := cfg.DefaultReplication(), cfg.TopicBackends()
	if name == metadata.InSyncReplicas || sections[name] != "" {
		return nil
	}
	delete(sections, configs.Solo)
	choices := slices.Collect(maps.Keys(sections))
	for _, section := range slices.Sorted(maps.Values(sections)) {
		if configs.IsBuiltIn(section) {
			continue
		}
		d, err := fromFile(cfg, backendswitch.Generation{Backend: section})
		if err != nil {
			return nil
		}
		plugin, _, err := prober{cfg: cfg}.describe(ctx, &d)
		if err != nil || settings.Fold(plugin.Backend) == name {
			return nil
		}
		choices = append(choices, settings.Fold(plugin.Backend))
	}
	slices.Sort(choices)
	message := fmt.Sprintf("%q is not a backend of this node; use one of: %s, %s", name, metadata.InSyncReplicas, strings.Join(slices.Compact(choices), ", "))
	return []consensus.Diagnostic{{Path: configs.DefaultReplicationKey, Message: message}}
}
