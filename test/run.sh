#!/usr/bin/env bash
# Runs the tests in named stages and prints how long each took.
#
#   test/run.sh list           the stages, a line each (docs/testing.md has the same table)
#   test/run.sh STAGE...       stages, or groups of them: quick, check, gate, more, all
#
# `make test` runs the quick group, `make test-all` runs every stage, and `make test-all STAGES="race crash"` runs the
# named ones. Client dependencies (kcat, a Java runtime, the Java client from Maven) are installed where permitted. A
# test with a missing dependency is skipped and listed at the end.
set -euo pipefail
cd "$(dirname "$0")/.."
GO=${GO:-go}
export GOFLAGS="${GOFLAGS:-} -trimpath" # one build cache, wherever the checkout is
export CGO_ENABLED=${CGO_ENABLED:-0}    # as in make build, so that packages are compiled once
export QUORATE_BINARY=$PWD/bin/quorate
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$PWD/bin/cargo} # Rust dependencies compile once

# GROUP STAGE  WHAT IT COVERS. Stages with a prepare_ function come after those that mostly wait; see start_preparing.
stages='
quick unit      every package by itself, the conformance kit against each backend in process
quick cluster   three real nodes on each backend: the leader is killed under load
quick cli       the command line, as scripts against a node and against clusters
quick clients   kcat and franz-go against three nodes on each backend, with both kinds of topic
gate  verify    the conformance kit against the real plugin processes
gate  faults    brokers and plugins killed, paused and cut off, on each backend; two live switches; a consensus topic
gate  disks     empty, foreign, older and damaged disks under real nodes, on each backend
gate  upgrade   data directories, archives and running clusters of released versions
gate  service   a node as a service: signals, probes, logs, alerts, the .deb, the .rpm, the tarball, a secure start
gate  image     the image under runc: alone, from our compose files and those for Kafka, from the Helm chart
gate  browser   the main pages of the console in Chromium, also behind a proxy
gate  mutants   the conformance kit finds the faults planted in backends
gate  crash     power cuts: 3000 of each kind in memory, and some under a real node on each backend
gate  scaffold  a new Go plugin builds after it is moved; go install would get every embedded source
gate  rust      a new Rust plugin is built, verified and run, if its inputs have changed
gate  omnipaxos the Omni-Paxos plugin is built, verified, run and switched to, if its inputs have changed
check lint      go vet, golangci-lint, gofumpt, tsc, oxlint, ruff, mypy, javac; generated code and docs are current
check api       programs written against a release still compile: apidiff on consensus/... and protocol/...
gate  sim       three brokers on simulated time, network and disks; a fault at each step of a switch; bad disks; SEEDS=1000
gate  race      the packages in which goroutines share state, with the race detector
gate  portable  builds for macOS and arm64; the storage tests and a real node on the fallbacks for macOS
more  hostile   clients that break the protocol, alongside 5000 idle ones
more  tools     Kafka'\''s own command-line tools and MirrorMaker 2
more  java      the Java client, kafka-go, kafkajs and kafka-python; Kafka reading our files
more  eos       transactions of five clients, Streams, Connect; a chain under faults, CHAIN=5m; their cost
more  paxos     Omni-Paxos: the chain under faults, CHAIN=5m; the full kit; kills, pauses and a lost disk
more  groups    200 members join and leave a group in each protocol and in both; CHURN=2m
more  shares    20 consumers of a share group under faults, SHARES=5m; three clients here and on Kafka
more  security  five clients with every way to authenticate; passwords, ACLs and quotas on real nodes
more  chaos     random faults, switches and moves, damaged files, lost disks, nodes replaced, export and import
more  switch    live switches of the backend: every route, bad backends, a fault at each step; SWITCHES=50
more  topics    consensus topics: moves, lost members, power cuts; the tests of clients and faults again on them
more  large     50 brokers, three of them voters, on each backend: faults and a switch
more  guards    the simulation detects the removal of safety conditions from the broker
more  compare   the report of quorate compare in a browser, planted faults; quorate demo in a terminal
more  console   every page and action of the console in Chromium: two users, hostile names, a node down, accessibility
more  examples  the examples of --help and the docs that take minutes: bench, compare, demo, plugins
more  plugins   the example plugins and new ones, built outside the repository; from go install and the package
more  release   make release, twice; go install from git; the pages on containers, with Podman and a Kubernetes API server
more  flakes    the unit tests of concurrent code, repeated while random goroutines are delayed; the kit with -race
more  fuzz      every fuzzer; FUZZ=60 seconds for each kind of file or frame
more  soak      steady load on each backend; SOAK=60s
'

# Tests of test/cluster by stage; those that are not named run in the stage chaos.
in_cluster='^Test(KillLeader|Serve)$'
in_faults='^Test(KillPlugin|KillAll|PauseLeader|PauseController|RollingRestart|ClusterTLS|SwitchUnderLoad|TopicOnBackend|FixedMembersLoseADisk)$'
in_disks='^TestDisk'
in_switch='^TestSwitch'
in_topics='^TestTopics'
in_large='^TestLarge'
# The stage topics also repeats these with all topics on the backend.
on_backend='^Test(Serve|Kill(Leader|All)|PauseLeader|RollingRestart|SingleNode|EverydayOperations|CompactionSurvivesKills|NearestReplica'
on_backend+='|LostDisk|Replace(EveryNode|ByNewBrokers)|RebalanceAndDrainUnderLoad)$'

list() { sed 1d <<<"${stages%$'\n'}"; }

in_tools='^Test(Tools|MirrorMaker|MetadataQuorumTool|TransactionsTool|ClientMetrics)$'
in_eos='^Test(TransactionalClients|JavaTransactions|Streams|Connect|ExactlyOnce)$'

step() { printf '\n=== %s\n' "$*"; }

# tests GO-TEST-ARGUMENT...: prints a line for each package, and finally what failed and what was skipped.
# Vet is left to the stage lint; here it would analyze every dependency again for each set of build flags.
tests() {
  $GO tool -modfile=tools/go.mod gotestsum --format pkgname --hide-summary skipped --jsonfile "$work/$stage.$((++runs)).json" -- -vet=off "$@"
}

integration() { tests -p 1 -count=1 -tags integration -timeout 60m "$@"; }

# install_package DEBIAN-PACKAGE: installs it if that is allowed.
install_package() {
  if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
    echo "installing $1"
    { apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$1"; } >"$work/apt.log" 2>&1 || tail -3 "$work/apt.log"
  fi
}

# have PROGRAM DEBIAN-PACKAGE: installs it if it is missing and that is allowed.
have() {
  command -v "$1" >/dev/null && return 0
  install_package "$2"
  command -v "$1" >/dev/null || { missing+=("$1 is missing: apt-get install $2"); return 1; }
}

have_java_client() {
  have java default-jre-headless || return 0
  export QUORATE_JAVA_CLIENT=$PWD/test/compat/java/target/dependency
  if [ ! "$QUORATE_JAVA_CLIENT" -nt test/compat/java/pom.xml ] && have mvn maven; then
    mvn -q -B -f test/compat/java/pom.xml dependency:copy-dependencies -DoutputDirectory="$QUORATE_JAVA_CLIENT" \
      && touch "$QUORATE_JAVA_CLIENT" || missing+=("Kafka's Java client could not be fetched from Maven")
  fi
}

stage_unit() {
  # Power cuts in memory, the kit's mutants and the replicated example are in other stages.
  tests -timeout 30m -skip '^Test(Kit|Mutants|CrashAtEveryCall|CrashSeedsRepeat|CleanCrash|CommitCrash|HostileClients)$' ./...
  $GO -C tools test ./mutate/... ./apicheck # a module of its own
}

stage_cluster() { integration -run "$in_cluster" ./test/cluster; }

stage_cli() { integration -skip '^Test(Demo|SlowExamples|Replication)' ./test/cli; }

stage_clients() {
  have kcat kcat || true
  integration -run '^Test(Kcat|FranzGo)' ./test/compat
}

prepare_lint() {
  $GO tool -n -modfile=tools/go.mod buf
  make lint # the linter caches its findings
}

stage_lint() {
  make lint generate-check
  if have npm npm; then make lint-web; fi
  have_java_client
  if have python3 python3-venv && have javac default-jdk-headless && [ -d "${QUORATE_JAVA_CLIENT:-}" ]; then test/compat/lint.sh; fi
  diff <(list) <(sed -n '/^```stages$/,/^```$/p' docs/testing.md | sed '1d;$d') || { echo "docs/testing.md: put the table of test/run.sh list there"; return 1; }
}

stage_api() { make api-check; }

raced=(./core/... ./consensus/... ./plugins/... ./protocol/... ./cmd/...)

prepare_race() { CGO_ENABLED=1 $GO list -race -test -export "${raced[@]}"; }

stage_race() {
  # Slow tests that drive a log from one goroutine have no race to find, and run in the stage unit.
  local sequential='CompactedSizeIsIndependentOfTransactions|CleanModel|DiskErrorDuringRecoveryLosesNothing|UnsafeTruncate|DamageIsNotServed|TransactionIndexIsVerifiedAgainstTheLog'
  CGO_ENABLED=1 tests -race -timeout 60m -skip "^Test(Conformance|Kit|Mutants|CrashAtEveryCall|CrashSeedsRepeat|CleanCrash|CommitCrash|HostileClients|ReferencePasses|$sequential)\$" \
    "${raced[@]}"
}

# cross_compile builds both executables for other systems. Nothing runs them, so the compiler need not optimize.
cross_compile() {
  for system in darwin linux; do
    GOOS=$system GOARCH=arm64 $GO build -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' -o bin/$system-arm64/ ./cmd/quorate ./cmd/server
  done
}

# The storage packages, and the others in which the build tag portable selects a fallback.
portable=(./core/storage/wal/... ./core/storage/log/... ./core/node/datadir ./consensus/sdk/seglog ./consensus/sdk/datadir ./cmd/quorate/scratch ./cmd/quorate/compare)

build_portable() { $GO build -tags portable -o bin/portable/quorate ./cmd/server; }

prepare_portable() {
  cross_compile
  build_portable
  $GO list -tags portable -test -export "${portable[@]}"
}

stage_portable() {
  have pgrep procps || true
  cross_compile
  build_portable
  # The tag changes nothing for the slow tests: power cuts run in memory, and the others look for races.
  tests -tags portable -skip 'Crash|DuringConcurrentChanges' "${portable[@]}"
  QUORATE_BINARY=$PWD/bin/portable/quorate tests -count=1 -tags integration,portable -run '^TestSingleNode$' ./test/cluster
}

stage_mutants() { tests -count=1 -timeout 60m -run '^TestMutants$' ./consensus/consensustest/kit; }

stage_verify() { make verify SEED="${SEED:-1}"; }

stage_faults() { integration -run "$in_faults" ./test/cluster; }

stage_disks() { integration -run "$in_disks" ./test/cluster; }

stage_crash() {
  make crash-memory CUTS="${CUTS:-3000}"
  for backend in solo etcd-raft hashicorp-raft; do
    integration -run TestPowerCuts ./test/crash -crash.backend $backend -crash.points "${POINTS:-5}"
  done
  integration -skip 'TestPowerCuts|TestReplicasLosePower' ./test/crash
}

prepare_sim() { $GO test -count=1 -vet=off -tags integration -run '^TestSeeds$' ./test/sim -seeds 0; }

stage_sim() {
  integration -run '^Test(Seeds|Sweep|Repeat)$' ./test/sim -seeds "${SEEDS:-1000}"
  integration -run '^TestDisks$' ./test/sim -seeds $((${SEEDS:-1000} / 5))
}

stage_guards() { integration -run TestGuards ./test/sim; }

stage_upgrade() { integration ./test/upgrade; }

stage_service() {
  have promtool prometheus || true
  have ip iproute2 || true
  have rpm rpm || true
  integration ./test/service
  integration -run '^TestManual$' ./test/security
}

# have_containers installs what unpacks and runs an image, and what checks the chart.
have_containers() {
  for program in skopeo umoci runc; do have $program $program || true; done
  have ip iproute2 || true
  have python3 python3-venv || true
  have promtool prometheus || true
  PATH=$PATH:$(tools/package/helm.sh) || missing+=("helm or kubernetes-validate could not be installed: see tools/package/helm.sh")
}

in_release='^Test(Release|Manual)'

stage_image() {
  have_containers
  $GO -C tools/package test ./...
  integration -skip "$in_release" ./test/container
}

stage_release() {
  have_containers
  for program in podman rpm iptables; do have $program $program || true; done
  [ -x /usr/lib/podman/aardvark-dns ] || install_package aardvark-dns
  [ -x /usr/lib/podman/netavark ] || install_package netavark
  if command -v micromamba >/dev/null; then # Debian has none of these
    [ -d bin/kubernetes ] || micromamba create -q -y -p "$PWD/bin/kubernetes" -c conda-forge docker-compose etcd kubernetes-client kubernetes-server
    PATH=$PATH:$PWD/bin/kubernetes/bin
  fi
  integration -run "$in_release" ./test/container
  integration -run '^TestGoInstallFromGit$' ./test/thirdparty
}

stage_scaffold() { integration -run '^TestScaffold' ./test/thirdparty; }

stage_rust() { integration -run '^TestRust$' ./test/thirdparty -rust.if-changed; }

stage_omnipaxos() { integration -run '^TestOmniPaxos$' ./test/thirdparty -rust.if-changed; }

stage_hostile() { tests -count=1 -timeout 60m -run TestHostileClients ./core -args -idle 5000; }

stage_tools() {
  have_java_client
  integration -run "$in_tools" ./test/compat
}

stage_java() {
  have_java_client
  have python3 python3-venv || true
  have npm npm || true
  have kcat kcat || true
  integration -skip "^Test(Kcat|FranzGo|Shares)|$in_tools|$in_eos" ./test/compat
}

stage_eos() {
  have_java_client
  have python3 python3-venv || true
  have npm npm || true
  /usr/bin/python3 -c 'import confluent_kafka' 2>/dev/null || install_package python3-confluent-kafka
  integration -run "$in_eos" ./test/compat
  integration -run "$in_eos" ./test/cluster -transactions "${CHAIN:-5m}"
  $GO run ./test/bench -only transactions -rounds 1
}

stage_paxos() {
  command -v cargo >/dev/null || { missing+=("cargo is missing, so Omni-Paxos was not built"); return 0; }
  cargo build --release --locked --manifest-path plugins/examples/omnipaxos/Cargo.toml
  local plugin
  plugin=$(realpath "$CARGO_TARGET_DIR/release/omnipaxos")
  integration -run '^TestExactlyOnce$/^omnipaxos$' ./test/cluster -plugin "$plugin" -topics -transactions "${CHAIN:-5m}"
  "$QUORATE_BINARY" plugin verify "$plugin" --level 3 --topics require --parallel 2
  integration -run '^Test(Kill(Plugin|All)|Pause(Leader|Controller)|RollingRestart)$/^omnipaxos$' ./test/cluster -plugin "$plugin" -topics
  integration -run '^TestFixedMembers' ./test/cluster -plugin "$plugin"
}

stage_groups() { integration -run '^TestGroupChurn$' ./test/cluster -churn "${CHURN:-2m}"; }

stage_shares() {
  have_java_client
  have python3 python3-venv || true
  integration -run '^TestShares$' ./test/compat
  integration -run '^TestShareGroup$' ./test/cluster -shares "${SHARES:-5m}"
}

stage_security() {
  have_java_client
  have python3 python3-venv || true
  have npm npm || true
  have kcat kcat || true
  integration ./test/security
}

stage_chaos() { integration -skip "$in_cluster|$in_faults|$in_disks|$in_eos|$in_switch|$in_topics|$in_large|^Test(Soak|GroupChurn|ShareGroup)$" ./test/cluster; }

stage_switch() { integration -run "$in_switch" ./test/cluster -switches "${SWITCHES:-50}"; }

stage_topics() {
  have_java_client
  have kcat kcat || true
  integration -run "$in_topics" ./test/cluster
  integration -run "$on_backend" ./test/cluster -topics
  integration -run '^TestReplication$' ./test/cli
  # Other stages run the clients on the topics of hashicorp-raft.
  integration -run '^Test(Kcat|FranzGo|CompactedTopic|Tools|Java|JavaConsumerProtocol|JavaTransactions|TransactionsTool|DumpLogSegments)$/etcd-raft' ./test/compat -topics
  for backend in etcd-raft hashicorp-raft; do
    integration -run 'TestPowerCuts|TestReplicasLosePower' ./test/crash -crash.backend $backend -crash.points "${POINTS:-24}"
  done
}

stage_large() { integration -run "$in_large" ./test/cluster; }

stage_compare() {
  have chromium chromium || true
  integration ./test/compare
  integration -run '^TestDemo' ./test/cli
}

# in_browser GO-TEST-ARGUMENT...: runs the tests of the console.
in_browser() {
  have chromium chromium || true
  have npm npm || true
  integration ./test/console "$@"
}

stage_browser() { in_browser -run '^TestSmoke'; }

stage_console() { in_browser; }

stage_examples() {
  have python3 python3-venv || true
  tests -count=1 -tags integration -timeout 4h -run '^TestSlowExamples$' ./test/cli
}

stage_plugins() {
  have python3 python3-venv || true
  integration ./test/thirdparty
}

stage_flakes() {
  $GO -C tools test ./flakes
  make flakes
  CGO_ENABLED=1 tests -race -count=1 -timeout 60m -run '^Test(Conformance|Kit)$' ./plugins/... # too slow for the stage race
}

stage_fuzz() { ./test/fuzz.sh; }

stage_soak() { integration -run TestSoak ./test/cluster -soak "${SOAK:-60s}"; }

# names GROUP-OR-STAGE...: prints the selected stages in table order.
names() {
  local want=" $* " group name rest
  while read -r group name rest; do
    [ -n "$group" ] || continue
    case "$want" in *" $group "* | *" $name "* | *" all "*) echo "$name" ;; esac
  done <<<"$stages"
}

prepared() { declare -F "prepare_$1" >/dev/null; }

# start_preparing STAGE...: fills the caches of these stages in the background, with the CPU time that the stages before
# them leave idle. Failures are ignored, because each stage does the same work again and reports them.
start_preparing() {
  set -m # a process group, so that report can end the compilers as well
  (
    renice -n 19 -p $BASHPID
    for name in "$@"; do
      ! prepared "$name" || "prepare_$name" || true
    done
  ) </dev/null >/dev/null 2>&1 &
  preparing=$!
  set +m
}

# outcomes ACTION: the number of tests in all stages that ended with it.
outcomes() { find "$work" -name '*.json' -exec sed -n "/\"Action\":\"$1\".*\"Test\":/p" {} + | wc -l; }

report() {
  local status=$?
  [ -z "$preparing" ] || kill -- "-$preparing" 2>/dev/null || true
  [ -n "$finished" ] || [ $status != 0 ] || status=1 # it was interrupted
  if [ -s "$times" ]; then
    printf '\n%-10s %8s\n' stage seconds
    awk '{ printf "%-10s %8d\n", $1, $2; sum += $2 } END { printf "%-10s %8d\n", "total", sum }' "$times"
  fi
  local skipped
  skipped=$(find "$work" -name '*.json' -exec sed -n 's/.*\(SKIPPED[^"\\]*\).*/\1/p' {} + | sort -u)
  [ -z "$skipped" ] || missing+=("$skipped")
  if [ ${#missing[@]} -gt 0 ]; then
    printf '\n*** not tested:\n'
    printf '%s\n' "${missing[@]}" | sed 's/^/***   /'
  fi
  printf '\n%d passed, %d failed, %d skipped\n' "$(outcomes pass)" "$(outcomes fail)" "$(outcomes skip)"
  rm -rf "$work"
  [ $status = 0 ] && printf '\nall of these passed\n' || printf '\nFAILED in the stage %s\n' "$stage"
  exit $status
}

if [ "${1:-list}" = list ]; then
  list
  exit
fi
selected=$(names "$@")
for name in "$@"; do
  [ -n "$(names "$name")" ] || { echo "$name is neither a stage nor a group of stages; see test/run.sh list" >&2; exit 2; }
done

work=$(mktemp -d) runs=0 stage=build
missing=() finished= preparing=
times=$work/times
trap report EXIT
step build
make build
prepared "${selected%%$'\n'*}" || start_preparing $selected # pointless if the first stage would wait for it
for stage in $selected; do
  step "$stage: $(awk -v s="$stage" '$2 == s { $1 = $2 = ""; print substr($0, 3) }' <<<"$stages")"
  began=$SECONDS
  if [ -n "$preparing" ] && prepared "$stage"; then
    wait "$preparing" || true
    preparing=
  fi
  "stage_$stage"
  echo "$stage $((SECONDS - began))" >>"$times"
done
finished=yes
