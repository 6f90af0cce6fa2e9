package arch

// order lists the folders, lowest first. A package imports only from its own folder and from those before it, so each
// folder can be read without those after it.
var order = []string{
	"docs", "protocol", "consensus", "plugins",
	"core/sleep", "core/clustertime", "core/parse", "core/humanize", "core/storage", "core/cluster", "core/replication", "core/coordinator",
	"core/adminclient", "core/kafka", "core/ops", "core/broker", "core/node",
	"cmd", "test",
}

// apart lists the folders whose children do not import each other, so that each can be added or removed alone.
var apart = paths{"plugins", "cmd/quorate", "core/ops/console", "!core/ops/console/frame"}

// rules forbid imports that the order would allow.
var rules = []rule{{
	from: paths{"consensus", "plugins"}, to: paths{"protocol", "core"}, tests: true,
	because: "a plugin builds outside this repository, and what it replicates is opaque to it",
}, {
	from: paths{"plugins"}, to: paths{"consensus/host"}, tests: true,
	because: "a plugin needs only the contract and the SDK",
}, {
	from: paths{"core", "!core/node"},
	to: paths{
		"consensus/", "plugins",
		"!consensus/sdk/durablefs", "!consensus/sdk/dnsfallback", "!consensus/sdk/directbuffer", "!consensus/sdk/lobby",
		"!consensus/sdk/monotonic", "!consensus/sdk/tcpwatch", "!consensus/sdk/tlslinger", "!consensus/sdk/watched",
	},
	because: "a broker knows the contract but no backend, so it runs in tests without processes",
}, {
	from: paths{"core", "cmd", "plugins", "consensus", "!consensus/sdk", "!consensus/host", "!consensus/internal", "!consensus/consensuspb", "!consensus/consensustest/conformance"},
	to:   paths{"google.golang.org/grpc", "github.com/hashicorp/go-plugin"}, tests: true,
	because: "only the host and the SDK know how a plugin is reached",
}, {
	from: paths{"core/adminclient"}, to: paths{"core/storage", "core/cluster", "core/replication", "core/coordinator", "!core/cluster/commithealth"},
	because: "the operator's client learns only what a broker tells a client; what both sides need is in protocol/adminrpc",
}, {
	from: paths{"core/kafka"}, to: paths{"core/storage/log", "core/storage/wal", "!core/storage/log/"},
	because: "package replica decides on leadership, epochs and acknowledgements, and a handler must not bypass it",
}, {
	from: paths{"core/replication/partitiondirs"}, to: paths{"core/replication", "!core/replication/partitiondirs"}, tests: true,
	because: "what becomes of a directory must not depend on how its partition is replicated, and stopped brokers need it too",
}, {
	from: paths{"core/storage", "core/cluster/metadata"}, to: paths{"github.com/twmb/franz-go/pkg/kmsg"},
	because: "stored data must not depend on the shape of a request",
}, {
	from: paths{"core"}, to: paths{"github.com/spf13/cobra", "github.com/jedib0t", "github.com/charmbracelet", "charm.land"},
	because: "core returns reports and errors; commands and terminals belong to cmd",
}}
