# `make package` builds the .deb from this file. The tarball contains the same files.
name: quorate
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: net
maintainer: The Quorate authors <quorate@localhost>
description: |
  Kafka-compatible broker whose consensus is a plugin
  A node with the consensus backends etcd-raft and hashicorp-raft, and the
  command line to operate a cluster.
license: Apache-2.0
depends: [passwd]
contents:
  - {src: bin/package/tree/, dst: /, type: tree}
  - {src: configs/package/quorate.yaml, dst: /etc/quorate/quorate.yaml, type: config|noreplace}
scripts:
  postinstall: configs/package/postinstall.sh
  preremove: configs/package/preremove.sh
  postremove: configs/package/postremove.sh
