package plugin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/internal/catalog"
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
		p := catalog.Plugin{Name: "mine", Capabilities: tt.capabilities, Limits: catalog.Limits{Members: tt.members}}
		var info strings.Builder
		must(t, printPlugin(&info, describedPlugin{Plugin: p}, nil))
		if strings.Contains(info.String(), "fixed;") != tt.fixed || strings.Contains(info.String(), "cannot be transferred") != tt.keepsLeader {
			t.Errorf("%+v: plugin info says:\n%s", tt, &info)
		}
		if row := fmt.Sprint(listed(p, false).row()); strings.Contains(row, "7, fixed") != tt.fixed {
			t.Errorf("%+v: plugin list says %s", tt, row)
		}
	}
}
