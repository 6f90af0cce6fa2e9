package metadata

import (
	"time"

	"github.com/quorate/quorate/core/cluster/settings"
)

// GroupConfig is one group's configuration as of one image: its own values, then the broker's.
type GroupConfig struct {
	own    map[string]string
	broker BrokerConfig
}

// NewGroupConfig returns the configuration of a group with these values of its own.
func NewGroupConfig(own map[string]string, broker BrokerConfig) GroupConfig {
	return GroupConfig{own, broker}
}

// GroupConfig returns the configuration of a group, which need not exist.
func (i *Image) GroupConfig(group string, broker BrokerConfig) GroupConfig {
	return GroupConfig{i.Config(ConfigResource{Type: GroupResource, Name: group}), broker}
}

// Value returns the value of a setting and where it comes from. The name must be one of settings.Groups.
func (c GroupConfig) Value(name string) (string, ConfigSource) {
	if v, ok := c.own[name]; ok {
		return v, SourceGroup
	}
	def := groupSetting(name)
	if def.Inherits != nil {
		return c.broker.Value(def.Inherits[0].Name)
	}
	return def.Default, SourceDefault
}

// Synonyms returns every place that has a value for the setting, in order of precedence.
func (c GroupConfig) Synonyms(name string) (all []ConfigSynonym) {
	if v, ok := c.own[name]; ok {
		all = append(all, ConfigSynonym{name, v, SourceGroup})
	}
	def := groupSetting(name)
	if def.Inherits != nil {
		return append(all, c.broker.Synonyms(def.Inherits[0].Name)...)
	}
	return append(all, ConfigSynonym{name, def.Default, SourceDefault})
}

func groupSetting(name string) settings.Setting {
	def, ok := settings.Group(name)
	if !ok {
		panic("metadata: groups have no setting " + name)
	}
	return def
}

// ReadsCommitted reports whether a share group gets only committed records.
func (c GroupConfig) ReadsCommitted() bool {
	level, _ := c.Value("share.isolation.level")
	return level == "read_committed"
}

// Int64 returns the value of an integer setting.
func (c GroupConfig) Int64(name string) int64 {
	v, _ := c.Value(name)
	return parseInt(v)
}

// Millis returns the value of a setting in milliseconds.
func (c GroupConfig) Millis(name string) time.Duration {
	return Duration(c.Int64(name), time.Millisecond)
}

// Bounds returns the range of a setting that inherits. It always includes the broker's own value, which released
// versions did not bound.
func (c GroupConfig) Bounds(name string) (low, high int64) {
	lowName, highName := settings.GroupBounds(name)
	usual := c.broker.Int64(groupSetting(name).Inherits[0].Name)
	return min(c.broker.Int64(lowName), usual), max(c.broker.Int64(highName), usual)
}
