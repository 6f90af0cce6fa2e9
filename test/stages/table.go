package main

// load is how much of the machine a job needs.
type load int

const (
	light      load = iota // it mostly waits for real nodes
	heavy                  // it computes or keeps up a load, and has time limits
	background             // it only computes, so it runs at a low priority
	wide                   // its many nodes starve beside any but a background job
	alone                  // it measures, or rewrites sources
)

// A stage is a folder of test, or a command. A folder needs an entry only to differ from the zero value.
type stage struct {
	name   string
	load   load
	needs  []string // arguments of test/install.sh
	lock   string   // jobs with the same lock do not overlap
	mounts bool     // a killed job would leave its mounts behind, so a search lets it finish
	// together lists the tiers whose tests run in one process, because they share an expensive set-up.
	together []string

	tier     string // of the command
	command  string // for bash; tests is go test, without the tests that omit the stage
	includes string // a job that need not run if this command does
}

var (
	everyday = []string{quick, gate}
	checks   = []string{quick, gate, long}
	clients  = []string{"kcat", "java", "python", "npm"}
)

const (
	unit = "unit" // also the stage of the unit tests that declare a tier

	// Compilers and linters finish sooner with a larger heap. Tests must not inherit it, because some measure memory.
	lazyGC = "GOGC=400 GOMEMLIMIT=4GiB "

	// The packages that records and metadata pass through, in which goroutines share state.
	concurrent = " ./core/cluster/... ./core/coordinator/... ./core/kafka/... ./core/replication/... ./core/storage/... ./consensus/... ./plugins/... ./test/broker"
	// The storage packages, and the others in which the build tag portable selects a fallback.
	portable = " ./core/storage/... ./core/node/datadir ./consensus/consensustest/links ./consensus/sdk/seglog ./consensus/sdk/datadir ./consensus/sdk/hugepage ./cmd/internal/scratch ./cmd/quorate/compare"
)

var stages = []stage{
	{name: "attacks", together: everyday, lock: "plugins"},
	{name: "backup", needs: []string{"seaweedfs", "java"}},
	{name: "cli", together: everyday, needs: []string{"python"}, lock: "examples"},
	{name: "cluster", needs: []string{"firewall"}},
	{name: "compare", needs: []string{"chromium"}},
	{name: "compat", together: everyday, needs: clients, lock: "clients"},
	{name: "console", together: checks, needs: []string{"chromium", "npm", "python"}, lock: "browser"},
	{name: "container", together: checks, needs: []string{"containers"}, lock: "packages"},
	{name: "crash", mounts: true},
	{name: "network", load: heavy, needs: []string{"firewall", "java", "python"}},
	{name: "planted", together: everyday, load: background},
	{name: "security", together: everyday, needs: clients, lock: "clients"},
	{name: "service", together: checks, needs: []string{"service"}, lock: "packages"},
	{name: "sim", together: everyday, load: background},
	{name: "thirdparty", together: everyday, needs: []string{"python"}, lock: "plugins"},
	{name: "tiering", needs: []string{"seaweedfs", "kcat", "java"}},
	{name: "upgrade", together: everyday, needs: []string{"qemu"}},

	{name: unit, tier: quick, load: heavy, together: everyday, command: "tests -short ./..."},

	{name: unit, tier: gate, load: heavy, command: "tests ./...", includes: "unit:quick"},
	{name: "generated", tier: gate, load: alone, command: "make generate-check"},
	{name: "lint", tier: gate, load: background, needs: []string{"java", "python", "npm"}, command: lazyGC + "make lint lint-web lint-rust lint-workflows && test/compat/lint.sh && test/container/testcontainers.sh lint"},
	{name: "api", tier: gate, load: background, command: "make api-check"},
	{name: "tools", tier: gate, command: "go -C tools test -vet=off ./apicheck"},
	{name: "verify", tier: gate, command: "make -o build verify-builtin SEED=1"},
	{name: "race", tier: gate, load: heavy, command: "CGO_ENABLED=1 tests -race" + concurrent},

	{name: "race", tier: long, load: heavy, command: "CGO_ENABLED=1 tests -race ./...", includes: "race:gate"},
	{name: "cross", tier: long, load: background, command: lazyGC + "make cross SYSTEMS=darwin"},
	{name: "portable", tier: long, load: heavy, needs: []string{"pgrep"}, command: "tests -tags portable" + portable},
	{name: "tools", tier: long, command: "go -C tools test -vet=off ./flakes ./mutate/... && go -C tools/package test -vet=off ./..."},
	{name: "bench", tier: long, load: alone, command: "go run ./test/bench -only transactions -rounds 1"},

	{name: "verify", tier: stress, command: "make -o build verify SEED=${SEED}"},
	{name: "paxos", tier: stress, lock: "plugins", command: "make -o build verify-omnipaxos"},
	{name: "flakes", tier: stress, load: heavy, command: "make flakes"},
	{name: "fuzz", tier: stress, load: heavy, command: "make fuzz"},
}
