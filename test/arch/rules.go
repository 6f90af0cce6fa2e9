package arch

import (
	"fmt"
	"slices"
	"strings"
)

// Rule forbids certain imports and gives the reason.
type Rule struct {
	Name    string
	Because string
	// Forbids reports whether the rule forbids from to import to.
	Forbids func(from, to string) bool
	// Example is an import that the rule forbids, and is used to test the rule.
	Example [2]string
	// Tests applies the rule to test files too.
	Tests bool
}

// sharedWithCore lists the parts of the SDK that the core may import.
var sharedWithCore = []string{"consensus/sdk/datadir", "consensus/sdk/lobby", "consensus/sdk/tlsalert", "consensus/sdk/watched"}

// layers lists the layers, lowest first. A package may import only from lower layers. An unlisted package belongs to
// the layer of its closest listed parent.
var layers = []struct {
	layer    float64
	packages []string
}{
	{0, []string{"protocol", "protocol/record", "consensus", "consensus/sdk/datadir", "consensus/sdk/lobby", "consensus/sdk/tlsalert"}},
	{0.3, []string{"core/cluster/settings", "core/cluster/acl", "core/cluster/quota", "core/view/failure", "core/view/phrase", "core/view/replication", "core/view/storage", "core/view/switching"}},
	{0.35, []string{"core/cluster/balance", "core/storage/disk", "core/storage/hugepage", "core/storage/log/producer", "core/storage/log/compaction", "core/view"}},
	{0.4, []string{"core/view/records", "core/storage/wal", "core/storage/log/logfile", "core/storage/log/filecache", "core/storage/log/pagecache"}},
	{0.5, []string{"core/storage/log", "core/cluster/metadata", "consensus/consensuspb", "consensus/peertls", "consensus/sdk/queue", "consensus/sdk/logqueue", "consensus/sdk/watched", "consensus/sdk/options", "consensus/sdk/faults", "consensus/sdk/detector", "consensus/sdk/groups", "consensus/sdk/metrics", "consensus/consensustest/links", "consensus/consensustest/ports", "consensus/consensustest/syncgate", "core/cluster/metadata/metadatapb"}},
	{0.6, []string{"core/cluster/election"}},
	{0.65, []string{"core/storage/aside"}},
	{0.7, []string{"core/coordinator/share/progress", "core/cluster/chain", "core/replication/loglet"}},
	{1, []string{"core/node/datadir", "core/replication/replica", "core/kafka/telemetry", "core/cluster/auth", "core/cluster/interbroker", "consensus/internal/wire", "consensus/sdk/snapshot", "consensus/sdk/seglog", "consensus/sdk/peers"}},
	{1.5, []string{"core/cluster/locator", "consensus/sdk/logstore"}},
	{2, []string{"core/coordinator", "core/cluster/controller", "consensus/sdk", "consensus/host", "consensus/consensustest"}},
	{2.5, []string{"core/cluster/observer", "consensus/sdk/replicated"}},
	{3, []string{"core/cluster/membership", "core/coordinator/group", "core/coordinator/share", "core/coordinator/txn"}},
	{3.5, []string{"core/kafka/server"}},
	{3.6, []string{"core/ops/delegate", "core/cluster/identity", "core/kafka/door"}},
	{3.7, []string{"core/ops/history"}},
	{3.8, []string{"core/ops/exporter"}},
	{4, []string{"core/kafka/api", "core/ops/admin"}},
	{4.6, []string{"core/ops/console/frame"}},
	{4.8, []string{"core/ops/console"}}, // and its sections, which do not import each other
	{5, []string{"core", "plugins"}},
	{5.9, []string{"configs/kafkaenv"}},
	{6, []string{"configs", "cmd/lab", "cmd/internal/checksum"}},
	{6.1, []string{"cmd/internal/cli", "core/node/certificates", "cmd/internal/scratch", "cmd/lab/load", "cmd/internal/doctor", "core/node/restore", "core/node/backup"}},
	{6.2, []string{"core/node", "cmd/internal/output", "cmd/internal/login", "cmd/internal/workbench"}},
	{6.3, []string{"cmd/internal/server", "cmd/internal/kafka", "core/node/nodetest"}},
	{6.4, []string{"cmd/internal/adminclient", "cmd/internal/catalog", "core/node/offline", "cmd/internal/mover"}},
	{6.5, []string{"cmd/lab/workload"}},
	{7, []string{"cmd"}}, // the nouns of the command line, which do not import each other
	{8, []string{"test"}},
}

// sameLayer lists the permitted imports within a layer.
var sameLayer = [][2]string{
	{"protocol/record", "protocol"},
	{"core/cluster/metadata", "core/cluster/metadata/metadatapb"},
	{"core/storage/disk/disktest", "core/storage/disk"},
	{"consensus/host", "consensus/sdk"},
	{"consensus/consensustest", "consensus/host"}, // the kit drives backends through the client that the broker uses
	{"test/sim/cluster", "test/sim/shim"},         // the simulation pauses a broker at the locks that it is compiled with
}

// Rules is the complete and authoritative list of import rules.
var Rules = []Rule{{
	Name:    "layers",
	Because: "a package imports lower layers only, so that data flows one way and every package can be read without those above it",
	Forbids: breaksLayering,
	Example: [2]string{"core/storage/wal", "core/replication/replica"},
}, {
	Name:    "protocol stands alone",
	Because: "the wire protocol must be readable on its own",
	Forbids: func(from, to string) bool { return under(from, "protocol") && ours(to) && !under(to, "protocol") },
	Example: [2]string{"protocol", "consensus"},
	Tests:   true,
}, {
	Name:    "the contract stands alone",
	Because: "the consensus contract must be readable on its own, and a fake needs no gRPC",
	Forbids: func(from, to string) bool { return from == "consensus" && (ours(to) || isPluginTransport(to)) },
	Example: [2]string{"consensus", "google.golang.org/grpc"},
	Tests:   true,
}, {
	Name:    "core sees the contract only",
	Because: "the core runs in tests without files or processes, and knows no backend; it shares only small helpers with the SDK (consensus/sdk/datadir, lobby, tlsalert and watched)",
	Forbids: func(from, to string) bool {
		return under(from, "core") && !under(from, "core/node") && (strings.HasPrefix(to, "consensus/") && !slices.Contains(sharedWithCore, to) || under(to, "configs") || under(to, "plugins"))
	},
	Example: [2]string{"core/cluster/controller", "consensus/host"},
}, {
	Name:    "plugins build elsewhere",
	Because: "a plugin must build outside this repository; what it replicates is opaque to it",
	Forbids: func(from, to string) bool {
		return under(from, "plugins") && (under(to, "core") || under(to, "protocol") || under(to, "configs") || under(to, "consensus/host"))
	},
	Example: [2]string{"plugins/etcdraft", "core/cluster/metadata"},
	Tests:   true,
}, {
	Name:    "only the scaffold carries sources",
	Because: "the package at the root embeds a megabyte of sources, which the server executable must not contain",
	Forbids: func(from, to string) bool { return to == "." && from != "cmd/quorate/plugin" },
	Example: [2]string{"cmd/internal/server", "."},
}, {
	Name:    "the server does not know the APIs",
	Because: "server calls a Handler that it declares; api implements it",
	Forbids: func(from, to string) bool { return from == "core/kafka/server" && to == "core/kafka/api" },
	Example: [2]string{"core/kafka/server", "core/kafka/api"},
	Tests:   true,
}, {
	Name:    "handlers go through replica",
	Because: "leadership, epochs and acknowledgements are decided in replica; a handler that wrote to the log itself would bypass them",
	Forbids: func(from, to string) bool {
		return from == "core/kafka/api" && (to == "core/storage/log" || to == "core/storage/wal")
	},
	Example: [2]string{"core/kafka/api", "core/storage/log"},
}, {
	Name:    "the log knows batches, not requests",
	Because: "stored data and metadata must not depend on the shape of a request",
	Forbids: func(from, to string) bool {
		return (under(from, "core/storage/log") || from == "core/storage/wal" || from == "core/cluster/metadata") && to == "github.com/twmb/franz-go/pkg/kmsg"
	},
	Example: [2]string{"core/cluster/metadata", "github.com/twmb/franz-go/pkg/kmsg"},
}, {
	Name:    "one place speaks to plugins",
	Because: "only sdk, host and internal/wire know how to talk to plugins",
	Forbids: func(from, to string) bool {
		return isPluginTransport(to) && !slices.Contains([]string{
			"consensus/sdk", "consensus/host", "consensus/internal/wire", "consensus/consensuspb",
			"consensus/consensustest/kit", // it uses the host's connection for calls that a host would never make
		}, from)
	},
	Example: [2]string{"plugins/etcdraft", "github.com/hashicorp/go-plugin"},
	Tests:   true,
}, {
	Name:    "views ask as a client",
	Because: "a view that read the broker's own state would bypass the user's ACLs, and would not work from the command line",
	Forbids: func(from, to string) bool {
		return under(from, "core/view") && ours(to) && !under(to, "core/view") && to != "protocol/record" // the format of what a client fetches
	},
	Example: [2]string{"core/view", "core/cluster/acl"},
}, {
	Name:    "views do not print",
	Because: "the command line and a web page show the same views, each in its own form",
	Forbids: func(from, to string) bool {
		return under(from, "core/view") && (to == "os" || under(to, "github.com/jedib0t") || under(to, "github.com/charmbracelet"))
	},
	Example: [2]string{"core/view/health", "os"},
}, {
	Name:    "logic knows no flags",
	Because: "the core, and what rewrites a stopped node's metadata, must be readable and testable without a command line",
	Forbids: func(from, to string) bool {
		return under(to, "github.com/spf13") && (under(from, "core") || slices.Contains([]string{"core/node/offline", "core/node/restore", "core/node/backup"}, from))
	},
	Example: [2]string{"core/node/offline", "github.com/spf13/cobra"},
}}

// Check returns every violation in the tree, one sentence each.
func Check(tree Tree) []string {
	var out []string
	for _, i := range tree.Imports {
		for _, r := range Rules {
			if i.Test && !r.Tests {
				continue
			}
			if r.Forbids(i.From, i.To) {
				out = append(out, fmt.Sprintf("%s: %s must not import %s (%s): %s", i.Where, i.From, i.To, r.Name, r.Because))
			}
		}
	}
	for _, p := range tree.Packages {
		if n := len(p.Comments); n != 1 {
			out = append(out, fmt.Sprintf("%s: %d package comments %v, want exactly one that says what the package is for", p.Path, n, p.Comments))
		}
	}
	slices.Sort(out)
	return out
}

func breaksLayering(from, to string) bool {
	f, ok := layerOf(from)
	t, known := layerOf(to)
	if !ok || !known || from == to || t < f {
		return false
	}
	for _, s := range sameLayer {
		if t == f && under(from, s[0]) && under(to, s[1]) {
			return false
		}
	}
	// A package may import its own subpackages, such as core/x/internal.
	return !under(to, from) || t > f
}

func layerOf(path string) (float64, bool) {
	best, layer := -1, 0.0
	for _, f := range layers {
		for _, p := range f.packages {
			if under(path, p) && len(p) > best {
				best, layer = len(p), f.layer
			}
		}
	}
	return layer, best >= 0
}

// under reports whether path is folder or one of its descendants.
func under(path, folder string) bool {
	return path == folder || strings.HasPrefix(path, folder+"/")
}

func ours(path string) bool {
	_, ok := layerOf(path)
	return ok
}

// isPluginTransport reports whether path is a library used to talk to plugins.
func isPluginTransport(path string) bool {
	return under(path, "google.golang.org/grpc") || under(path, "github.com/hashicorp/go-plugin")
}
