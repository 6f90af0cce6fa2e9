//go:build integration && linux

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

const emulator = "qemu-aarch64"

// goForArm64 runs the go command at the top of the repository.
func goForArm64(t *testing.T, command string, args ...string) {
	t.Helper()
	for _, program := range []string{emulator, "kcat"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED, and so not tested: arm64: %v; install qemu-user and kcat", err)
		}
	}
	cmd := exec.CommandContext(t.Context(), "go", append([]string{command, "-trimpath", "-buildvcs=false", "-ldflags=-s -w"}, args...)...)
	cmd.Dir, cmd.Env = "../..", append(os.Environ(), "CGO_ENABLED=0", "GOARCH=arm64")
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	must.NoError(t, err)
}

//test:dist
func TestArm64Formats(t *testing.T) {
	goForArm64(t, "test", "-exec", emulator, "-vet=off", "-short", "-timeout=30m", "./protocol/...", "./core/storage/...")
}

// The samples were written on amd64.
//
//test:dist
func TestArm64ServesSamples(t *testing.T) {
	wrapper := filepath.Join(t.TempDir(), "quorate")
	goForArm64(t, "build", "-o", wrapper+".arm64", "./cmd/quorate")
	must.NoError(t, os.WriteFile(wrapper, fmt.Appendf(nil, "#!/bin/sh\nexec %s \"$0.arm64\" \"$@\"\n", emulator), 0o755))
	for name, r := range map[string]release{"solo-killed": withTiering, "etcd-raft-clean": withUsers, "hashicorp-raft-clean": withUsers} {
		t.Run(name, func(t *testing.T) {
			s := unpack(t, r, name)
			s.Binary = wrapper
			// An emulated process can start another only if the kernel knows their binary format.
			s.Flags = append(s.Flags, "--backend-in-process")
			s.start(within(t, time.Minute), t)
			kcat := func(input []string, args ...string) []string {
				cmd := exec.CommandContext(within(t, time.Minute), "kcat", append(args, "-q", "-b", s.Node(1).Client, "-t", "orders")...)
				cmd.Stdin, cmd.Stderr = strings.NewReader(strings.Join(input, "\n")), t.Output()
				out, err := cmd.Output()
				must.NoError(t, err)
				return strings.Fields(string(out))
			}
			var want []string
			for i := range 10000 {
				want = append(want, fmt.Sprint(i+1))
			}
			for i, codec := range []string{"gzip", "snappy", "lz4", "zstd"} {
				kcat(want[6000+1000*i:][:1000], "-P", "-z", codec)
			}
			must.NoError(t, s.Node(1).Kill())
			s.start(within(t, time.Minute), t)
			got := kcat(nil, "-C", "-e", "-X", "check.crcs=true")
			slices.Sort(got)
			slices.Sort(want)
			if !slices.Equal(got, want) {
				t.Errorf("got %d values, want 1 to %d, each once", len(got), len(want))
			}
		})
	}
}
