//go:build integration

package cli

import (
	"fmt"
	"os"
	"testing"

	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/test/must"
)

// Each command runs in a mount namespace whose fstab has the directory "disk".
func TestNothingBeginsOnAnUnmountedDisk(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/etc/fstab"); err != nil {
		t.Skipf("needs a file to mount over: %v", err)
	}
	const unmounted, refusal = `mount --bind fstab /etc/fstab`, "disk is in /etc/fstab, but is not mounted"
	s := pluginSite{t, t.TempDir(), unmounted}
	free, err := ports.Reserve(2)
	must.NoError(t, err)
	defer free.Release()
	config := fmt.Sprintf(`node: {id: 1, data_dir: disk}
listeners: [{name: clients, bind: "127.0.0.1:%d"}]
admin: {bind: "127.0.0.1:%d"}
consensus: {backend: solo}
`, free.Numbers[0], free.Numbers[1])
	must.NoError(t, os.Mkdir(s.dir+"/disk", 0o700), os.Mkdir(s.dir+"/real", 0o700), os.WriteFile(s.dir+"/node.yaml", []byte(config), 0o600),
		os.WriteFile(s.dir+"/fstab", []byte("/dev/none "+s.dir+"/disk ext4 nofail\n"), 0o600))
	serves := func(flags string) {
		t.Helper()
		s.want(fmt.Sprintf("serve -c node.yaml %s & trap 'kill $!; wait' EXIT; quorate cluster health --wait --timeout 1m -b 127.0.0.1:%d", flags, free.Numbers[0]), 0)
	}

	s.want("serve -c node.yaml", 78, refusal, "--allow-unmounted")
	s.want("serve -c node.yaml --data-dir data --set kafka/wal.dir=disk/wal", 78, "kafka/wal.dir", refusal)
	s.want("serve -c node.yaml --set cluster/join=true --set consensus/backend=etcd-raft --set cluster/peers/2=127.0.0.1:1 --set cluster/advertise=127.0.0.1:2 --set cluster/bind=127.0.0.1:2", 78, refusal)
	s.want("consensus snapshot restore -c node.yaml", 78, refusal, "--allow-unmounted")
	s.want("config validate node.yaml --data-dir data --check-store --set tiering/url=file://$PWD/disk", 1, refusal)
	if left, err := os.ReadDir(s.dir + "/disk"); err != nil || len(left) > 0 {
		t.Fatalf("the refusals have left %v, %v", left, err)
	}

	s.mounts = unmounted + "; mount --bind real disk"
	serves("")
	s.mounts = unmounted
	serves("--allow-unmounted")
	serves("")
}
