#!/bin/sh
# install.sh PACKAGE ROOT: installs a .deb, an .rpm or a tarball into the empty folder ROOT,
# runs the node as its unit does, and removes a package again. The caller gives it mount and
# network namespaces of its own: the system's programs are read-only in ROOT, and the
# default ports are free.
set -eu
package=$1 root=$2
step() { echo "--- $*"; }
fail() { echo "FAILED: $*"; exit 1; }

for dir in bin sbin lib lib64; do
  [ -d /usr/$dir ] || continue
  mkdir "$root/$dir"
  mount --bind /usr/$dir "$root/$dir"
  mount -o remount,bind,ro "$root/$dir"
done
mkdir -p "$root/etc" "$root/proc" "$root/dev" "$root/tmp" "$root/var/lib/dpkg/info" "$root/var/lib/dpkg/updates"
mount --rbind /proc "$root/proc"
mount --rbind /dev "$root/dev"
chmod 1777 "$root/tmp"
echo 'root:x:0:0:root:/root:/bin/sh' >"$root/etc/passwd"
echo 'root:x:0:' >"$root/etc/group"
touch "$root/var/lib/dpkg/status"
ip link set lo up

# Container images configure dpkg to leave out documentation.
apt() { dpkg --root="$root" --force-depends --path-include='/usr/share/doc/*' "$@"; }

install() {
  case $package in
    *.deb) apt -i "$package" ;;
    *.rpm) rpm --root "$root" --nodeps -U --replacepkgs "$(realpath "$package")" ;;
    *) tar -C "$root/tmp" -xzf "$package" && chroot "$root" sh -c '/tmp/*/install.sh' ;;
  esac
}

step install
umask 077 # as on hardened systems; the node's user must still be able to read what it needs
install
for page in security.md guarantees.md service.md; do
  [ -s "$root/usr/share/doc/quorate/$page" ] || fail "the manual lacks $page"
done
[ -z "$(find "$root/usr/share/doc" -name '*_test.*')" ] || fail "the manual has a test fixture"

step "upgrade from a version whose service has an executable of its own"
server=$root/usr/libexec/quorate/quorate
rm "$server"
cp -p /bin/false "$server"
install
cmp "$server" "$root/usr/bin/quorate" || fail "the service runs another program"

step "the unit's command line"
unit=$root/usr/lib/systemd/system/quorate.service
command=$(sed -n 's/^ExecStart=//p' "$unit")
# shellcheck disable=SC2086 # systemd splits it as well
chroot --userspec=quorate:quorate "$root" $command >"$root/tmp/log" 2>&1 &
node=$!
quorate() { chroot "$root" /usr/bin/quorate "$@"; }
quorate cluster health --wait --timeout 5m || { cat "$root/tmp/log"; fail "the node is not healthy"; }
[ "$(quorate version)" = "quorate v9.8.7" ] || fail "the tools are $(quorate version)"
grep -qF "version=v9.8.7 " "$root/tmp/log" || fail "the node has another version: $(cat "$root/tmp/log")"
quorate produce orders first
[ "$(quorate consume orders -o start -e)" = first ] || fail "the record is not there"
step "upgrade under the running node"
echo '# mine' >>"$root/etc/quorate/quorate.yaml"
install
grep -q mine "$root/etc/quorate/quorate.yaml" || fail "the settings are lost"
quorate produce orders second
kill -HUP $node
kill -TERM $node
wait $node || { cat "$root/tmp/log"; fail "the node did not stop cleanly"; }
grep -q 'msg=stopped' "$root/tmp/log" || fail "the log has no stop message: $(cat "$root/tmp/log")"

cluster() {
  step "a cluster of three switches its backend"
  quorate init /tmp/secure 127.0.0.1 127.0.0.1 127.0.0.1
  chroot "$root" chown -R quorate /tmp/secure
  nodes=
  for n in 1 2 3; do
    chroot --userspec=quorate:quorate "$root" "${command%% *}" serve --config /tmp/secure/node-$n/quorate.yaml >>"$root/tmp/cluster.log" 2>&1 &
    nodes="$nodes $!"
  done
  export QUORATE_PROFILE=/tmp/secure/admin/profile.yaml
  quorate cluster health --wait --timeout 5m || { cat "$root/tmp/cluster.log"; fail "the cluster is not healthy"; }
  quorate produce events before
  sed -i 's/backend: etcd-raft/backend: hashicorp-raft/' "$root"/tmp/secure/node-*/quorate.yaml
  # shellcheck disable=SC2086 # a list
  kill -HUP $nodes
  deadline=$(($(date +%s) + 300))
  until [ "$(grep -c 'consensus backend switched' "$root/tmp/cluster.log")" = 3 ]; do
    [ "$(date +%s)" -lt $deadline ] || { cat "$root/tmp/cluster.log"; fail "the cluster does not switch"; }
    sleep 0.2
  done
  quorate consensus status | grep -q hashicorp-raft || fail "the status lacks the new backend"
  quorate topic create later --replicas 3
  [ "$(quorate consume events -o start -e)" = before ] || fail "the record is not there"
  # shellcheck disable=SC2086 # a list
  kill -TERM $nodes
  wait
}

removed() {
  [ ! -e "$root/usr/bin/quorate" ] || fail "the program is still there"
  [ ! -e "$root/usr/libexec/quorate" ] || fail "the server is still there"
  [ ! -e "$root/usr/share/doc/quorate" ] || fail "the manual is still there"
  [ -d "$root/var/lib/quorate/orders-0" ] || fail "the data is gone"
}

case $package in
  *.deb)
    cluster
    for how in remove purge; do
      step "$how"
      apt --$how quorate
      removed
    done
    ;;
  *.rpm)
    step erase
    ! rpm -qlp "$package" | grep -v quorate || fail "the package owns directories of the system"
    rpm --root "$root" -e quorate
    removed
    ;;
esac
