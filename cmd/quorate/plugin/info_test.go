package plugin

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/test/must"
)

func TestInfoAndListSayWhatABackendCannotDo(t *testing.T) {
	for _, tt := range []struct {
		members            uint32
		capabilities       []string
		fixed, keepsLeader bool
	}{
		{1, nil, false, false},
		{7, nil, true, true},
		{7, []string{"leader-transfer"}, true, false},
		{7, []string{"learners", "leader-transfer"}, false, false},
	} {
		p := plugincatalog.Plugin{Name: "mine", Capabilities: tt.capabilities, Limits: plugincatalog.Limits{Members: tt.members}}
		var info strings.Builder
		must.NoError(t, printPlugin(&info, describedPlugin{Plugin: p}, plugincatalog.Launch{}))
		if strings.Contains(info.String(), "fixed;") != tt.fixed || strings.Contains(info.String(), "cannot be transferred") != tt.keepsLeader {
			t.Errorf("%+v: plugin info says:\n%s", tt, &info)
		}
		if row := fmt.Sprint(listed(p, false).row()); strings.Contains(row, "7, fixed") != tt.fixed {
			t.Errorf("%+v: plugin list says %s", tt, row)
		}
	}
}

func TestInfoPrintsANamedSectionThatLoads(t *testing.T) {
	for plugin, want := range map[string]string{"My-Raft": "my-raft", "etcd-raft": "my-backend", "raft: 2": "my-backend"} {
		path := filepath.Join(t.TempDir(), "node.yaml")
		section, err := configSection(plugincatalog.Plugin{Name: plugin, Source: "/opt/my raft", SHA256: strings.Repeat("ab", 32)}, plugincatalog.Launch{Args: []string{"-x"}})
		must.NoError(t, err)
		must.NoError(t, os.WriteFile(path, []byte("node: {id: 1, data_dir: data}\n"+section), 0o600))
		cfg, err := server.LoadConfig(configs.Source{Path: path}, io.Discard)
		must.NoError(t, err)
		if got := cfg.Consensus.Backends[want].External; cfg.Consensus.Backend != want || got.Path != "/opt/my raft" || len(got.Args) != 1 {
			t.Errorf("%s: want the section %s, got:\n%s", plugin, want, section)
		}
	}
}
