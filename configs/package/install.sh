#!/bin/sh
# Installs or upgrades the same files as the .deb, from the tarball. Settings are kept.
set -e
umask 022 # or the node's user could not read what a hardened root installs
cd "$(dirname "$0")"
cp -Rf tree/. / # -f replaces the program of a running node, which cannot be written to
if [ ! -e /etc/quorate/quorate.yaml ]; then
  install -D -m 0644 quorate.yaml /etc/quorate/quorate.yaml
fi
./postinstall.sh
