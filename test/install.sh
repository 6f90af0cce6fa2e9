#!/usr/bin/env bash
# test/install.sh NEED:TIER... installs the programs that tests need, where that is permitted. A test whose program is
# still missing says so and is skipped.
set -euo pipefail
cd "$(dirname "$0")/.."

# package NAME installs a Debian package.
package() {
  local log
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
    echo "missing: apt-get install $1"
    return
  fi
  echo "installing $1"
  log=$({ apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$1"; } 2>&1) || tail -3 <<<"$log"
}

# unpack DIRECTORY NAME... puts the files of Debian packages into a directory. Installing them would start their services.
unpack() {
  local debs
  debs=$(mktemp -d)
  echo "unpacking ${*:2}"
  if (cd "$debs" && apt-get update -qq && apt-get download -qq "${@:2}" && for deb in *.deb; do dpkg -x "$deb" files || exit; done) 2>/dev/null; then
    mkdir -p "$(dirname "$1")"
    mv "$debs/files" "$1"
  else
    echo "missing: apt-get install ${*:2}"
  fi
  rm -rf "$debs"
}

# program NAME [PACKAGE]
program() { command -v "$1" >/dev/null || package "${2:-$1}"; }

java_client() {
  program javac openjdk-25-jdk-headless
  program mvn maven
  make -s test/compat/java/target/dependency || echo "missing: Kafka's Java client from Maven"
}

containers() {
  for name in skopeo umoci runc; do program $name; done
  program ip iproute2
  program python3 python3-venv
  program promtool prometheus
  tools/package/helm.sh || echo "missing: helm or kubernetes-validate; see tools/package/helm.sh"
}

orchestrators() {
  for name in podman rpm iptables; do program $name; done
  for name in aardvark-dns netavark; do [ -x /usr/lib/podman/$name ] || package $name; done
  if command -v micromamba >/dev/null && [ ! -d bin/kubernetes ]; then # Debian has none of these
    micromamba create -q -y -p "$PWD/bin/kubernetes" -c conda-forge docker-compose etcd kubernetes-client=1.34 kubernetes-server=1.34
  fi
  [ -d bin/containerd ] || unpack bin/containerd containerd runc containernetworking-plugins
}

postgresql() { compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || command -v initdb >/dev/null || package postgresql; }

testcontainers() {
  program javac openjdk-25-jdk-headless
  program mvn maven
  test/container/testcontainers.sh || echo "missing: Testcontainers for Java or Python; see test/container/testcontainers.sh"
}

seaweedfs() {
  if command -v weed >/dev/null || [ -x bin/seaweedfs/bin/weed ]; then return; fi
  { command -v micromamba >/dev/null && micromamba create -q -y -p "$PWD/bin/seaweedfs" -c conda-forge seaweedfs=4.18; } || # Debian has none
    echo "missing: SeaweedFS; put weed or micromamba on the PATH"
}

for need; do
  case $need in
  kcat:* | chromium:* | npm:* | rsync:*) program "${need%:*}" ;;
  mkfs:long) program mkfs.ext4 e2fsprogs && program mkfs.xfs xfsprogs ;;
  mkfs:*) ;; # the other tiers fill file systems in memory
  pgrep:*) program pgrep procps ;;
  firewall:*) program ip iproute2 && program nft nftables ;;
  java:*) java_client ;;
  python:*)
    program python3 python3-venv
    /usr/bin/python3 -c 'import confluent_kafka' 2>/dev/null || package python3-confluent-kafka
    ;;
  service:*) program promtool prometheus && program ip iproute2 && program rpm ;;
  qemu:dist) program qemu-aarch64 qemu-user && program kcat ;; # only a recommended package would register binary formats
  qemu:*) ;;
  postgresql:quick | postgresql:gate) ;; # they only compile the backend on it
  postgresql:*)
    postgresql
    program promtool prometheus
    [[ -x /usr/sbin/pgbouncer ]] || program pgbouncer
    ;;
  seaweedfs:long) seaweedfs ;;
  seaweedfs:*) ;; # the other tiers use a directory
  containers:*) containers && orchestrators && testcontainers && postgresql ;;
  *) echo "test/install.sh does not know $need" >&2 && exit 2 ;;
  esac
done
