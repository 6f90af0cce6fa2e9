package config

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/node/configs"
)

func TestWarnsOfADiskBelowTheFloor(t *testing.T) {
	for floor, warns := range map[string]bool{"1": false, "1000000000000000000": true} {
		cfg := configs.Config{Kafka: configs.Kafka{settings.DiskFloor: floor}}
		cfg.Node.DataDir = t.TempDir()
		var got strings.Builder
		cmd := &cobra.Command{}
		cmd.SetErr(&got)
		warnOfFullDisk(cmd, cfg)
		if strings.Contains(got.String(), "less than disk.min.free.bytes") != warns {
			t.Errorf("floor %s: got %q; want a warning: %t", floor, &got, warns)
		}
	}
}
