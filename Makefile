# Two commands are all you need: `make run` and `make test`. `make help` lists the others.
GO      ?= go
BUF     := $(GO) tool -modfile=tools/go.mod buf
BACKEND ?= etcd-raft
TIME    ?= 1h
YEAR    ?= 20m
SWITCHES ?= 50
SEED    ?= 0
POINTS  ?= 200
FUZZ    ?= 60
VERIFY_SOAK ?= 30m
MUTATE  ?= core/cluster/metadata core/cluster/controller core/coordinator/txn core/coordinator/group core/coordinator core/replication/replica/isr core/replication/replica/housekeeping core/replication/replica core/replication/partitiondirs core/storage/log core/storage/log/logfile core/storage/log/filecache core/storage/log/producer core/storage/log/compaction core/storage/wal core/storage/disk core/storage/wal/ring core/replication/loglet core/cluster/backendswitch core/coordinator/share core/ops/impersonation $(DELETING)
# The parts of identity, tiering, mirror and backup that decide to delete data or to set it aside.
DELETING = core/cluster/stalediskguard:enter.go,fault.go,judge.go,history.go,log_position.go,hello_handler.go,original.go,state.go,file.go \
	core/replication/replica/tiering:sweep.go,purge.go,expire.go,trimmer.go,rights.go,marks.go,keeper.go,turn_off.go,listing.go,put.go,pointer.go,turn.go,ownership.go,objects.go \
	core/replication/mirror:promote_retention.go,acl_scope.go,older_controller.go core/replication/mirror/source \
	core/replication/mirror/copier:partition.go,check.go,compaction.go,tombstones.go,anchor.go,batches.go \
	core/ops/backup/create core/ops/backup/restore core/ops/backup/repository:prune.go,survey.go,entries.go,lock.go
MUTATE_SKIP ?= $(shell test/run.sh -omitted mutate)
FLAKES  ?= ./core/... ./consensus/... ./plugins/... ./cmd/... ./test/broker/...
FLAKES_SKIP ?= $(shell test/run.sh -omitted flakes)
PKG     ?= ./...
# Beside Go's build cache, so that a fresh clone does not check the crates' dependencies again.
CLIPPY_CACHE ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/quorate-clippy
CLI     = $(shell $(GO) list -m)/cmd/internal/cli
COMMIT  ?= $(shell git describe --always --dirty --exclude '*' 2>/dev/null || echo unknown)
GOVULNCHECK = golang.org/x/vuln/cmd/govulncheck@v1.10.0
GENERATED = '*.pb.go' cmd/quorate/plugin/copies docs/plugins/rpc tools/proto/baseline.yaml configs/helm/quorate/alerts.yaml configs/helm/quorate/defaults.yaml

# All targets, and the builds that tests start, use one set of flags, so that each package is compiled once.
# -trimpath shares that cache between checkouts. `make build NO_DEBUG=` keeps the information that debuggers need.
TRIMPATH ?= -trimpath
NO_DEBUG ?= -gcflags=all=-dwarf=false -ldflags=-w
# The compiler and the linker save a sixth of their time by collecting garbage late. Tests do not inherit these variables.
LAZY_GC  ?= '-toolexec=/usr/bin/env GOGC=off GOMEMLIMIT=1GiB'
BUILD_FLAGS = $(strip $(TRIMPATH) $(NO_DEBUG) $(LAZY_GC))
export GOFLAGS := $(strip $(BUILD_FLAGS) $(subst $(BUILD_FLAGS),,$(shell $(GO) env GOFLAGS)))
# cgo prevents raising the timer slack, which costs CPU (docs/adr/0014-late-timers.md).
export CGO_ENABLED ?= 0

.PHONY: run help env build server test test-long test-dist test-tools test-all test-status stress cross omnipaxos verify-omnipaxos unit race integration compat year switch crash verify verify-builtin verify-example verify-full lint lint-tool lint-package lint-store lint-web lint-rust lint-workflows vulncheck docs docs-serve backends results console-pictures api-check breaking generate generate-proto generate-check fuzz mutate flakes bench bench-go pack package image image-root release clean

## run: build, then start one node with an embedded backend on 127.0.0.1:9092
run: build
	./bin/quorate serve --dev

## help: list these targets
help:
	@sed -n 's/^## //p' Makefile | while IFS=: read -r target text; do printf '  %-17s%s\n' "$$target" "$$text"; done

## env: print the build flags; after eval "$(make -s env)", go commands share the cache of these targets
env:
	@echo "export CGO_ENABLED=$$CGO_ENABLED GOFLAGS=\"$$GOFLAGS\""

## build: build bin/quorate, which is the broker, the backends and all tools
build:
	$(GO) build -ldflags '$(if $(NO_DEBUG),-w )-X $(CLI).commit=$(COMMIT)' -o bin/quorate ./cmd/quorate

# Packages hold static, stripped executables.
RELEASE = CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -ldflags '-s -w -X $(CLI).version=$(VERSION)'

## server: build bin/server/quorate, which is static and stripped like the executable in the packages
server:
	$(RELEASE) -o bin/server/quorate ./cmd/quorate

## test: run the short unit tests, a cluster on each backend, and one client; STAGES=gate adds the gate's tests
test:
	./test/run.sh quick $(STAGES)

## test-long: run the long tests of the broker that have not passed on the present code
test-long:
	./test/run.sh -resume $(JOBS:%=-jobs %) long

## test-dist: run the tests of packages, images, other platforms and older releases that have not passed on the present code
test-dist:
	./test/run.sh -resume $(JOBS:%=-jobs %) dist

## test-all: run what has not passed of the gate, test-long and test-dist, or of STAGES="race cluster:long"; see docs/testing.md
test-all:
	./test/run.sh -resume $(JOBS:%=-jobs %) $(or $(STAGES),all)

## test-status: show which stages have passed on the present code; it must succeed before a release
test-status:
	./test/run.sh -status $(or $(STAGES),all)

## test-tools: build the programs with which test/run.sh reads the output of tests
test-tools:
	$(GO) build -buildvcs=false -modfile=tools/go.mod -o bin/tools/ gotest.tools/gotestsum cmd/test2json

## stress: search for faults from a random seed; TIME=1h, SEED, STAGES="sim fuzz"
stress:
	./test/run.sh -for $(TIME) -seed $(SEED) $(or $(STAGES:%=%:stress),stress)

## cross: compile for macOS and Linux on arm64; SYSTEMS=darwin
cross:
	for system in $(or $(SYSTEMS),darwin linux); do \
		CGO_ENABLED=0 GOOS=$$system GOARCH=arm64 $(GO) build -ldflags='-s -w' -o bin/$$system-arm64/ ./cmd/quorate || exit 1; \
	done

## unit: run the unit tests; PKG=./core/...
unit:
	$(GO) test $(PKG)

## race: run the unit tests with the race detector; PKG=./core/...
race:
	CGO_ENABLED=1 $(GO) test -race $(PKG)

## integration: test clusters of real processes and the command line
integration:
	./test/run.sh cluster cli:gate

## compat: run kcat, franz-go and the Java client against a cluster
compat:
	./test/run.sh compat

## year: upgrade a secure cluster under every workload, then mix the operators' procedures with faults; needs root; YEAR=20m, SEED, BACKEND, STEPS=grow,kill
year: build
	QUORATE_BINARY=$(CURDIR)/bin/quorate $(GO) test -count=1 -tags=integration -timeout 0 -v -run '^TestYear$$' ./test/cluster -year $(YEAR) -seed $(SEED) -year.backend $(BACKEND) -year.steps '$(STEPS)'

## switch: switch the backend under load, and print how long clients waited; SWITCHES=50
switch: build
	QUORATE_BINARY=$(CURDIR)/bin/quorate $(GO) test -count=1 -tags=integration -timeout 120m -v -run '^TestSwitch(UnderLoad|WithManyPartitions)$$' ./test/cluster -switches $(SWITCHES)

## crash: simulate power failures on one real node and on three, using a mount that loses unsynced writes; POINTS=200, BACKEND=solo|etcd-raft|hashicorp-raft, SEED
crash: build
	QUORATE_BINARY=$(CURDIR)/bin/quorate $(GO) test -count=1 -tags=integration -timeout 120m -v ./test/crash/... -crash.points $(POINTS) -crash.backend $(BACKEND) -crash.seed $(if $(filter 0,$(SEED)),1,$(SEED))

## fuzz: run every fuzzer; FUZZ=60 sets the seconds for each kind of input that can be corrupted
fuzz:
	FUZZ=$(FUZZ) ./test/fuzz.sh

## mutate: change one operator at a time and see whether the tests notice; MUTATE=core/coordinator/txn:decide.go, SCORE=90, MUTATE_FLAGS=-resume
mutate:
	$(GO) -C tools build -o ../bin/mutate/mutate ./mutate
	bin/mutate/mutate -score $(or $(SCORE),90) -skip '$(MUTATE_SKIP)' $(MUTATE_FLAGS) $(MUTATE)

## flakes: repeat tests while random goroutines are delayed; FLAKES=./core/replication/replica, FLAKES_FLAGS='-run Power -count 500'
flakes:
	$(GO) -C tools build -o ../bin/flakes ./flakes
	bin/flakes -skip '$(FLAKES_SKIP)' $(FLAKES_FLAGS) $(FLAKES)

## verify: run the conformance kit's quick level 3 on both Raft backends and the replicated example; SEED=1 repeats its choices
verify: verify-builtin verify-example

## verify-builtin: verify only the Raft backends
verify-builtin: build
	./bin/quorate plugin verify etcd-raft --topics require --level 3 --quick --parallel 2 --seed $(SEED)
	./bin/quorate plugin verify hashicorp-raft --topics require --level 3 --quick --parallel 2 --seed $(SEED)

## verify-example: verify only the replicated example
verify-example: build
	$(GO) build -o bin/replicated ./plugins/examples/replicated
	./bin/quorate plugin verify bin/replicated --topics require --level 3 --quick --parallel 4 --seed $(SEED)

CARGO_TARGET_DIR ?= $(CURDIR)/bin/cargo

## omnipaxos: build bin/omnipaxos; needs cargo
omnipaxos:
	cargo build --release --locked --target-dir $(CARGO_TARGET_DIR) --manifest-path plugins/examples/omnipaxos/Cargo.toml
	mkdir -p bin && ln -sf $(abspath $(CARGO_TARGET_DIR))/release/omnipaxos bin/omnipaxos

## verify-omnipaxos: run the conformance kit's level 3 on Omni-Paxos
verify-omnipaxos: build omnipaxos
	./bin/quorate plugin verify bin/omnipaxos --level 3 --topics require --parallel 2

## verify-full: verify every built-in backend at level 4, each for about an hour; VERIFY_SOAK=30m, PREVIOUS=path of an earlier quorate
verify-full: build
	./bin/quorate plugin verify solo --level 4 --soak $(VERIFY_SOAK) --seed $(SEED) --certificate bin $(if $(PREVIOUS),--previous $(PREVIOUS))
	./bin/quorate plugin verify etcd-raft --topics require --level 4 --soak $(VERIFY_SOAK) --seed $(SEED) --certificate bin $(if $(PREVIOUS),--previous $(PREVIOUS))
	./bin/quorate plugin verify hashicorp-raft --topics require --level 4 --soak $(VERIFY_SOAK) --seed $(SEED) --certificate bin $(if $(PREVIOUS),--previous $(PREVIOUS))

GOLANGCI = GOGC=400 GOMEMLIMIT=4GiB "$(CURDIR)/bin/tools/golangci-lint"

## lint: run golangci-lint, which includes gofumpt and go vet
lint: lint-tool lint-package
	$(GOLANGCI) run ./...

## lint-package: run golangci-lint only on tools/package
lint-package: lint-tool
	cd tools/package && $(GOLANGCI) run ./...

## lint-store: compile and lint the project that `quorate plugin new --store` writes
lint-store: lint-tool build
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && bin/quorate plugin new pglog --store --dir "$$dir/pglog" >/dev/null && cd "$$dir/pglog" && \
		$(GO) build -o /dev/null . && $(GOLANGCI) run --allow-parallel-runners --config "$(CURDIR)/.golangci.yml" .

## lint-tool: build bin/tools/golangci-lint
lint-tool:
	$(GO) build -buildvcs=false -modfile=tools/go.mod -o bin/tools/ github.com/golangci/golangci-lint/v2/cmd/golangci-lint

## lint-web: type-check and lint the JavaScript of the console and the examples; needs npm
lint-web:
	tools/web/lint.sh

## lint-rust: run rustfmt and clippy on the Rust plugins; needs cargo
lint-rust:
	@cargo clippy --version || { echo "SKIPPED, and so not tested: the linters for Rust (missing cargo or clippy)"; exit 0; }; \
	for manifest in plugins/examples/rust/Cargo.toml plugins/examples/omnipaxos/Cargo.toml; do \
		cargo fmt --all --check --manifest-path $$manifest && \
		cargo clippy -q --locked --all-targets --target-dir "$(CLIPPY_CACHE)" --manifest-path $$manifest -- --deny warnings || exit 1; \
	done

## lint-workflows: check .github/workflows with actionlint
lint-workflows:
	$(GO) run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 .github/workflows/*.yml

## vulncheck: look for known vulnerabilities in the code that is shipped; needs the network
vulncheck:
	$(GO) run $(GOVULNCHECK) ./cmd/... ./consensus/... ./plugins/... ./protocol/... ./test/quoratetest
	$(GO) -C tools/package run $(GOVULNCHECK) ./toolbox

## docs: build the manual as a site in bin/site, and fail on a broken link; needs Python
docs:
	tools/docs/build.sh

## docs-serve: show that site on http://127.0.0.1:8000/
docs-serve: docs
	python3 -m http.server --bind 127.0.0.1 --directory bin/site 8000

## backends: build the four example backends of docs/backends.md in bin/backends; needs Rust
backends: build omnipaxos
	cargo build --release --locked --target-dir $(CARGO_TARGET_DIR) --manifest-path plugins/examples/rust/Cargo.toml
	rm -rf bin/backends && mkdir -p bin/backends/src
	cp $(CARGO_TARGET_DIR)/release/raft-rs $(CARGO_TARGET_DIR)/release/omnipaxos bin/backends
	./bin/quorate plugin new dragonboat --library --dir bin/backends/src/dragonboat >/dev/null
	./bin/quorate plugin new postgres --store --dir bin/backends/src/postgres >/dev/null
	for name in dragonboat postgres; do $(GO) -C bin/backends/src/$$name build -o ../../$$name . || exit; done

## results: put a result of compare -o json into the manual, with its picture: make results RUN=FILE; needs Chromium
results: build
	python3 tools/docs/results.py $(RUN)

## console-pictures: renew the pictures of the console in docs; needs Chromium
console-pictures: build
	QUORATE_BINARY=$(CURDIR)/bin/quorate $(GO) test -tags integration -count=1 -run '^TestPictures$$' ./test/console -args -pictures-after $(or $(LOAD),3m) -screenshots $(CURDIR)/docs

## api-check: check that programs written against a release still compile; see tools/apicheck
api-check:
	$(GO) -C tools run ./apicheck

## breaking: check the .proto files for breaking changes against tools/proto/baseline.yaml
breaking:
	$(BUF) breaking --against tools/proto/baseline.yaml

## generate: generate code and docs from the .proto files, and copy the alerts and the defaults into the chart; new declarations become part of the baseline
generate: generate-proto
	$(GO) generate -skip 'buf generate' ./...
	cp docs/operations/alerts.yaml configs/helm/quorate # a chart can read only its own files
	sed -e '1i # Generated from values.yaml, which templates cannot read. Do not edit.' -e 's/ *#.*//; /^$$/d' configs/helm/quorate/values.yaml >configs/helm/quorate/defaults.yaml

## generate-proto: generate only what needs buf
generate-proto: breaking
	$(GO) generate -run 'buf generate' ./...
	$(BUF) build --exclude-source-info -o tools/proto/baseline.yaml

## generate-check: check that the generated files are up to date
generate-check: generate
	git diff --exit-code -- $(GENERATED)
	@new=$$(git ls-files --others --exclude-standard -- $(GENERATED)); test -z "$$new" || { echo "generated, but not checked in:"; echo "$$new"; exit 1; }

KAFKA_JARS = test/compat/java/target/dependency

MIRROR_MAKER_JARS = test/compat/java/mirror/target/dependency
$(KAFKA_JARS) $(MIRROR_MAKER_JARS): %/target/dependency: %/pom.xml
	@command -v mvn >/dev/null || { echo "fetching Apache Kafka needs Maven and a JDK: apt-get install maven openjdk-25-jdk-headless" >&2; exit 1; }
	mvn -q -B -f $< dependency:copy-dependencies -DoutputDirectory="$(CURDIR)/$@"
	touch "$@"

## bench: measure what applications do, beside Apache Kafka; BENCH='-only PATTERN' selects parts
bench: build $(KAFKA_JARS) $(MIRROR_MAKER_JARS)
	$(GO) run ./test/bench -binary bin/quorate -kafka '$(CURDIR)/$(KAFKA_JARS)/*' \
		-mirror-maker '$(CURDIR)/$(MIRROR_MAKER_JARS)/*' $(BENCH)

## bench-go: run the Go benchmarks of individual packages
bench-go:
	$(GO) test -run '^$$' -bench . -benchmem ./core/... ./plugins/... ./consensus/...

VERSION ?= $(shell tools/package/version.sh)
ARCH    ?= $(shell $(GO) env GOARCH)
ARCHS   ?= amd64 arm64
IMAGE   ?= quorate:latest
ARCHIVE ?= bin/quorate-image.tar
# The time of every packaged file, so that a commit always gives the same bytes.
SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null || echo 0)
PACK     = SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) VERSION=$(VERSION) bin/pack
NFPM     = SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) VERSION=$(VERSION) ARCH=$(ARCH) $(GO) run -modfile=tools/package/go.mod github.com/goreleaser/nfpm/v2/cmd/nfpm package --config configs/package/nfpm.yaml
TREE     = bin/package/tree
TARBALL  = quorate-$(VERSION)-linux-$(ARCH)

## pack: build bin/pack, which the packaging targets use
pack:
	$(GO) -C tools/package build -buildvcs=false -o ../../bin/pack .

# build-linux-arm64 builds bin/linux-arm64-release/quorate, and so on.
build-%: pack
	GOOS=$(word 1,$(subst -, ,$*)) GOARCH=$(word 2,$(subst -, ,$*)) $(RELEASE) -o bin/$*-release/quorate ./cmd/quorate

# toolbox-arm64 builds the image's shell and scripts, beside the image's quorate.
toolbox-%:
	GOOS=linux GOARCH=$* CGO_ENABLED=0 $(GO) -C tools/package build -trimpath -buildvcs=false -ldflags '-s -w' -o ../../bin/linux-$*-release/quorate-toolbox ./toolbox

## package: build a .deb, an .rpm and a tarball for Linux in bin/package; VERSION=v1.2.3, ARCH=arm64
package: build-linux-$(ARCH)
	rm -rf bin/package
	umask 022 && mkdir -p $(TREE)/usr/bin $(TREE)/usr/libexec/quorate $(TREE)/usr/lib/systemd/system
	install -m 0755 bin/linux-$(ARCH)-release/quorate $(TREE)/usr/bin
	ln -s ../../bin/quorate $(TREE)/usr/libexec/quorate/quorate # the tarball gets a copy; see ADR 0013
	install -m 0644 configs/package/quorate.service $(TREE)/usr/lib/systemd/system
	tools/package/docs.sh $(TREE)/usr/share/doc/quorate
	$(PACK) copyright $(TREE)/usr/share/doc/quorate/copyright bin/linux-$(ARCH)-release/quorate
	$(NFPM) --packager deb --target bin/package
	$(NFPM) --packager rpm --target bin/package
	$(PACK) archive bin/package/$(TARBALL).tar.gz $(TREE) configs/package/quorate.yaml configs/package/install.sh configs/package/postinstall.sh
	rm -r $(TREE)

## image: write the container image to bin/quorate-image.tar, an OCI archive; ARCHS=amd64, IMAGE=name:tag, VERSION
image: $(ARCHS:%=build-linux-%) $(ARCHS:%=toolbox-%)
	$(PACK) image $(ARCHIVE) $(IMAGE) $(ARCHS:%=bin/linux-%-release/quorate)

## image-root: write the image's files, for the Dockerfile; only root can give them their owners
image-root: build-linux-$(ARCH) toolbox-$(ARCH)
	rm -rf bin/image-root
	$(PACK) root bin/image-root bin/linux-$(ARCH)-release/quorate

EXECUTABLES = $(foreach os,linux darwin,$(ARCHS:%=bin/$(os)-%-release/quorate)) $(ARCHS:%=bin/linux-%-release/quorate-toolbox)

## release: write archives, packages, the image, the chart, a bill of materials and checksums to bin/release; VERSION=v1.2.3
release: $(ARCHS:%=build-darwin-%) $(ARCHS:%=toolbox-%)
	$(PACK) check
	rm -rf bin/release && mkdir bin/release
	for arch in $(ARCHS); do \
		$(MAKE) package ARCH=$$arch VERSION=$(VERSION) && mv bin/package/* bin/release && \
		$(PACK) copyright bin/darwin-$$arch-release/LICENSE bin/darwin-$$arch-release/quorate && \
		$(PACK) archive bin/release/quorate-$(VERSION)-darwin-$$arch.tar.gz bin/darwin-$$arch-release/quorate bin/darwin-$$arch-release/LICENSE || exit 1; \
	done
	$(PACK) image bin/release/quorate-$(VERSION)-image.tar quorate:$(VERSION) $(ARCHS:%=bin/linux-%-release/quorate)
	$(PACK) chart bin/release/quorate-$(VERSION:v%=%).tgz configs/helm/quorate
	$(PACK) sbom bin/release/quorate-$(VERSION).cdx.json $(EXECUTABLES)
	$(PACK) checksums bin/release/SHA256SUMS

## clean: remove bin, and the data of make run and of the example cluster
clean:
	rm -rf bin data data-cluster
