#!/bin/sh
# Installs or upgrades the same files as the .deb, from the tarball. Settings are kept.
set -e
umask 022 # a hardened root's umask would make the files unreadable to the node's user
cd "$(dirname "$0")"
cp -Rf tree/. / # -f replaces the executable of a running node, which cannot be opened for writing
if [ ! -e /etc/quorate/quorate.yaml ]; then
  install -D -m 0644 quorate.yaml /etc/quorate/quorate.yaml
fi
./postinstall.sh
