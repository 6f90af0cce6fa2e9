package loglet

import "testing"

func TestConfigLimits(t *testing.T) {
	is(t, DefaultConfig().Validate(), nil)
	least := Config{CheckpointBytes: 1, CheckpointInterval: 1, MaxLagBytes: 2, ReportInterval: 1, MaxLagTime: 4, EntryBytes: minEntryBytes, WindowBytes: minEntryBytes}
	is(t, least.Validate(), nil)
	for want, spoil := range map[string]func(*Config){
		"checkpoint size (0)":   func(c *Config) { c.CheckpointBytes-- },
		"interval (0s)":         func(c *Config) { c.CheckpointInterval-- },
		"lag of 1 bytes":        func(c *Config) { c.MaxLagBytes-- },
		"at least 0s":           func(c *Config) { c.ReportInterval-- },
		"lag of 3ns":            func(c *Config) { c.MaxLagTime-- },
		"entry size is 127":     func(c *Config) { c.EntryBytes-- },
		"entry size is 1048577": func(c *Config) { c.EntryBytes = maxEntryBytes + 1 },
		"window of 127":         func(c *Config) { c.WindowBytes-- },
	} {
		c := least
		spoil(&c)
		contains(t, c.Validate(), want)
	}
}
