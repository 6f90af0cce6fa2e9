package server

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/node"
)

func addresses(console string, advertised ...string) node.Addresses {
	at := node.Addresses{Admin: "127.0.0.1:3", Console: console}
	for _, a := range advertised {
		at.Listeners = append(at.Listeners, node.ListenerAddress{Name: "L", Bind: "0.0.0.0:9", Advertise: a})
	}
	return at
}

func TestGreeting(t *testing.T) {
	const console = "http://127.0.0.1:3/"
	tests := []struct {
		name string
		at   node.Addresses
		dev  bool
		want []string
	}{
		{"the usual address", addresses(console, cli.DefaultBootstrap), true, []string{"| bin/quorate produce quickstart\n", "consume quickstart -o start -e\n", "console is at " + console}},
		{"another address", addresses(console, "127.0.0.1:1"), true, []string{"produce quickstart -b 127.0.0.1:1\n", "consume quickstart -o start -e -b 127.0.0.1:1\n"}},
		{"two listeners and no console", addresses("", "127.0.0.1:1", "127.0.0.1:2"), true, []string{"listener L is at 127.0.0.1:2\n", "admin listener is at 127.0.0.1:3\n"}},
		{"not --dev", addresses(console, cli.DefaultBootstrap), false, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var out strings.Builder
			(&addressPrinter{out: &out, dev: tt.dev, program: "bin/quorate"}).print(tt.at)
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

func TestProgramsGetOneLineForEachSetOfAddresses(t *testing.T) {
	var out strings.Builder
	a := &addressPrinter{out: &out, json: true, dev: true, dataDir: "/d"}
	for _, address := range []string{"a:1", "a:1", "a:2"} {
		a.print(addresses("", address))
	}
	const first = `{"bootstrap":"a:1","listeners":[{"name":"L","bind":"0.0.0.0:9","advertise":"a:1"}],"admin":"127.0.0.1:3","data_dir":"/d"}` + "\n"
	if want := first + strings.ReplaceAll(first, "a:1", "a:2"); out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}
