package group

import (
	"strings"
	"testing"
)

func TestConfigValidate(t *testing.T) {
	if err := DefaultConfig().Validate(); err != nil {
		t.Errorf("the defaults are invalid: %v", err)
	}
	err := Config{InitialRebalanceDelay: -1, MaxSessionTimeout: -1, MaxOffsetMetadataBytes: -1}.Validate()
	if err == nil {
		t.Fatal("an invalid config was accepted")
	}
	for _, want := range []string{
		"minimum session timeout", "maximum session timeout", "initial rebalance delay", "new member join timeout", "maximum group size",
		"maximum group bytes", "maximum number of groups", "offset metadata bytes -1", "coordinator mailbox length",
		"consumer session timeout", "consumer heartbeat interval", "maximum number of consumers", "assignors", "retention check interval",
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error about %q", err, want)
		}
	}
}
