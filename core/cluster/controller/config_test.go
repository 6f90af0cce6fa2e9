package controller

import (
	"strings"
	"testing"
	"time"
)

func TestConfigLimits(t *testing.T) {
	smallest := Config{
		ClusterID: "c", HeartbeatInterval: time.Second, ProbeAfter: time.Second, SessionTimeout: 2 * time.Second,
		NumPartitions: 1, MaxPartitionsPerRequest: 1,
	}
	if err := smallest.Validate(); err != nil {
		t.Fatal(err)
	}
	for want, change := range map[string]func(*Config){
		"broker id":             func(c *Config) { c.BrokerID-- },
		"cluster id":            func(c *Config) { c.ClusterID = "" },
		"heartbeat interval 0s": func(c *Config) { c.HeartbeatInterval = 0 },
		"probe after":           func(c *Config) { c.ProbeAfter-- },
		"session timeout":       func(c *Config) { c.SessionTimeout-- },
		"0 partitions":          func(c *Config) { c.NumPartitions-- },
		"2 partitions":          func(c *Config) { c.NumPartitions++ },
	} {
		cfg := smallest
		change(&cfg)
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error about %q", err, want)
		}
	}
}
