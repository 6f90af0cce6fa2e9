package server

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/consensus/jsonlines"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/plugins/etcdraft"
	"github.com/quorate/quorate/plugins/hashicorpraft"
	"github.com/quorate/quorate/plugins/solo"
)

// Backends are the consensus backends in this binary. The broker runs them as
// separate processes, by re-executing itself as `quorate plugin serve NAME`.
var Backends = map[string]func() consensus.Backend{
	"solo":           solo.New,
	"etcd-raft":      etcdraft.New,
	"hashicorp-raft": hashicorpraft.New,
}

// ServeIfPlugin becomes a plugin if args are `plugin serve NAME`, or those of host.BridgeArgs. Call it before anything
// else in the process, so that a plugin starts fast and prints nothing.
func ServeIfPlugin(args []string) {
	if len(args) == 3 && args[0] == "plugin" && args[1] == "serve" {
		ServePlugin(args[2])
	}
	if len(args) >= 3 && args[0] == "plugin" && args[1] == "bridge" {
		jsonlines.Serve(args[2], args[3:])
	}
}

// ServePlugin runs a built-in backend as a plugin, and exits the process.
func ServePlugin(name string) {
	newBackend, ok := Backends[name]
	if !ok {
		fmt.Fprintf(os.Stderr, "quorate: no built-in consensus backend %q; available backends: %s\n", name, strings.Join(BackendNames(), ", "))
		os.Exit(consensus.ExitConfig)
	}
	host.ExcludeOthers() // offline commands start it too, with their caller's umask
	sdk.Serve(newBackend())
}

// BackendNames returns the names of the built-in backends, sorted.
func BackendNames() []string { return slices.Sorted(maps.Keys(Backends)) }
