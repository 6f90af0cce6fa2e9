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
	part     string // tells the command from others of its stage and tier
	command  string // for bash; tests is go test, without the tests that omit the stage
	includes string // a job that need not run if this command does
	// inputs are git's pathspecs for all files that the command checks or is configured by. The gate skips the command
	// while they are those of the last release.
	inputs []string
}

var (
	everyday = []string{quick, gate}
	checks   = []string{quick, gate, long, dist}
	clients  = []string{"kcat", "java", "python", "npm"}
)

const (
	unit = "unit" // also the stage of the unit tests that declare a tier

	// The packages that records and metadata pass through, in which goroutines share state.
	concurrent = " ./core/cluster/... ./core/coordinator/... ./core/kafka/... ./core/replication/... ./core/storage/... ./consensus/... ./plugins/... ./test/broker"
	// The storage packages, and the others in which the build tag portable selects a fallback.
	portable = " ./core/storage/... ./core/node/datadir ./consensus/consensustest/faultproxy ./consensus/sdk/seglog ./consensus/sdk/durablefs ./consensus/sdk/directbuffer ./cmd/internal/tempdir ./cmd/quorate/compare"
)

var stages = []stage{
	{name: "attacks", together: everyday, lock: "plugins"},
	{name: "backup", needs: []string{"seaweedfs", "java", "rsync"}},
	{name: "cli", together: everyday, needs: []string{"python"}, lock: "examples"},
	{name: "cluster", needs: []string{"firewall"}},
	{name: "compare", needs: []string{"chromium"}},
	{name: "compat", together: everyday, needs: append([]string{"mkfs"}, clients...), lock: "clients"},
	{name: "console", together: checks, needs: []string{"chromium", "npm", "python"}, lock: "browser"},
	{name: "container", together: checks, needs: []string{"containers"}, lock: "packages"},
	{name: "crash", mounts: true},
	{name: "network", load: heavy, needs: []string{"firewall", "java", "python"}},
	{name: "planted", together: everyday, load: background, needs: []string{"python"}},
	{name: "security", together: everyday, needs: clients, lock: "clients"},
	{name: "service", together: checks, needs: []string{"service"}, lock: "packages"},
	{name: "sim", together: everyday, load: background},
	{name: "thirdparty", together: everyday, needs: []string{"python", "npm", "postgresql"}, lock: "plugins"},
	{name: "tiering", needs: []string{"seaweedfs", "kcat", "java"}},
	{name: "upgrade", together: everyday, needs: []string{"qemu"}},

	{name: unit, tier: quick, load: heavy, together: everyday, command: "tests -short ./..."},

	{name: unit, tier: gate, load: heavy, command: "tests ./...", includes: "unit:quick"},
	{name: "generated", tier: gate, part: "copies", load: alone, command: "make -o generate-proto generate-check"},
	{
		name: "generated", tier: gate, part: "proto", load: alone, command: "make generate-check",
		inputs: []string{"*.proto", "*.pb.go", "*pb/doc.go", "buf*.yaml", "tools/proto", "tools/go.mod", "go.mod"},
	},
	{name: "lint", tier: gate, part: "go", load: background, command: "make -o lint-package lint"},
	{
		name: "lint", tier: gate, part: "package", load: background, command: "make lint-package",
		inputs: []string{"tools/package", "tools/go.mod", ".golangci.yml"},
	},
	{name: "lint", tier: gate, part: "store", load: background, command: "make -o build lint-store"},
	{
		name: "lint", tier: gate, part: "web", load: background, needs: []string{"npm"}, command: "make lint-web",
		inputs: []string{"core/ops/console/*/static/*", "plugins/examples/lines/*.mjs", "tools/web"},
	},
	{
		name: "lint", tier: gate, part: "rust", load: background, command: "make lint-rust",
		inputs: []string{"plugins/examples/rust", "plugins/examples/omnipaxos", "consensus/*.proto"},
	},
	{
		name: "lint", tier: gate, part: "workflows", load: background, command: "make lint-workflows",
		inputs: []string{".github/workflows"},
	},
	{
		name: "lint", tier: gate, part: "clients", load: background, needs: []string{"java", "python"},
		command: "test/compat/lint.sh && test/container/testcontainers.sh lint",
		inputs:  []string{"*.py", "test/*.java", "test/*/pom.xml", "test/*/requirements.txt", "test/compat/lint.sh", "test/container/testcontainers.sh"},
	},
	{name: "docs", tier: gate, load: background, needs: []string{"python"}, command: "make docs"},
	{name: "api", tier: gate, load: background, command: "make api-check"},
	{name: "tools", tier: gate, command: "go -C tools test -vet=off ./apicheck"},
	{name: "verify", tier: gate, command: "make -o build verify-builtin SEED=1"},
	{name: "race", tier: gate, load: heavy, command: "CGO_ENABLED=1 tests -race" + concurrent},

	{name: "race", tier: long, part: "slow", load: heavy, command: `CGO_ENABLED=1 tests -race -run "$(bin/stages -omitted race:gate)"` + concurrent},
	{name: "race", tier: long, part: "rest", load: heavy, command: `CGO_ENABLED=1 tests -race $(go list ./... | grep -vxF "$(go list` + concurrent + `)")`},
	{name: "bench", tier: long, load: alone, command: "go run ./test/bench -only transactions -rounds 1"},

	{name: "portable", tier: dist, load: heavy, needs: []string{"pgrep"}, command: "tests -tags portable" + portable},
	{name: "tools", tier: dist, command: "go -C tools test -vet=off ./flakes ./mutate/... && go -C tools/package test -vet=off ./..."},

	{name: "verify", tier: stress, command: "make -o build verify SEED=${SEED}"},
	{name: "paxos", tier: stress, lock: "plugins", command: "make -o build verify-omnipaxos"},
	{name: "flakes", tier: stress, load: heavy, command: "make flakes"},
	{name: "fuzz", tier: stress, load: heavy, command: "make fuzz"},
}
