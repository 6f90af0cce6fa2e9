package server

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/node/configs"
)

func TestGreeting(t *testing.T) {
	tests := []struct {
		name, advertise string
		dev             bool
		want            []string // lines to paste
	}{
		{"the usual address", cli.DefaultBootstrap, true, []string{"| bin/quorate produce quickstart\n", "consume quickstart -o start -e\n"}},
		{"another address", "127.0.0.1:1", true, []string{"produce quickstart -b 127.0.0.1:1\n", "consume quickstart -o start -e -b 127.0.0.1:1\n"}},
		{"not --dev", cli.DefaultBootstrap, false, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var out strings.Builder
			greeting(tt.dev, "bin/quorate", configs.Config{Listeners: []configs.Listener{{Advertise: tt.advertise}}}, &out)()
			for _, line := range tt.want {
				if !strings.Contains(out.String(), line) {
					t.Errorf("got greeting %q, want it to contain %q", out.String(), line)
				}
			}
			if tt.want == nil && out.Len() > 0 {
				t.Errorf("got %q, want no greeting", out.String())
			}
		})
	}
}
