#!/bin/sh
# An upgrade leaves the node running: the operator restarts nodes one at a time.
set -e
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
  systemctl disable --now quorate
fi
