//go:build integration

package cli

import (
	"bytes"
	"context"
	"crypto/sha256"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/test/must"
)

const soloLauncher = "#!/bin/sh\nexec quorate plugin serve solo\n"

// pluginSite is a directory with a plugin and the config file of a node that runs it.
type pluginSite struct {
	t   *testing.T
	dir string
	// mounts is a shell command that prepares a private mount namespace for each run.
	mounts string
}

func (s pluginSite) install(plugin string) {
	s.t.Helper()
	free, err := ports.Reserve(2)
	must.NoError(s.t, err)
	s.t.Cleanup(func() { free.Release() })
	config := fmt.Sprintf(`node: {id: 1, data_dir: %s}
listeners: [{name: clients, bind: "127.0.0.1:%d"}]
admin: {bind: "127.0.0.1:%d"}
consensus: {backend: external, external: {path: %q, sha256: "%x"}}
`, strings.Repeat("deep", 25), free.Numbers[0], free.Numbers[1], s.dir+"/my-raft", sha256.Sum256([]byte(plugin)))
	syscall.ForkLock.RLock() // a child that inherited the open file would make it busy
	defer syscall.ForkLock.RUnlock()
	must.NoError(s.t, os.WriteFile(s.dir+"/my-raft", []byte(plugin), 0o700), os.WriteFile(s.dir+"/node.yaml", []byte(config), 0o600))
}

// want runs quorate, and checks its exit code and output.
func (s pluginSite) want(command string, code int, texts ...string) {
	s.t.Helper()
	args := []string{"sh", "-ec", s.mounts + "\nexec quorate " + command}
	if s.mounts != "" {
		if out, err := exec.Command("unshare", "-m", "true").CombinedOutput(); err != nil {
			s.t.Skipf("needs a mount namespace: %v: %s", err, out)
		}
		args = slices.Insert(args, 0, "unshare", "-m")
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Env = s.dir, []string{"PATH=" + bin + ":" + os.Getenv("PATH"), knownSum}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || slices.ContainsFunc(texts, func(text string) bool { return !bytes.Contains(out, []byte(text)) }) {
		s.t.Errorf("%s: got %v, want code %d and %q:\n%s", command, err, code, texts, out)
	}
}

// linkedProgram returns the headers of a program that needs a loader.
func linkedProgram(t *testing.T, machine elf.Machine, loader string) string {
	const header, segment = 64, 56
	h := elf.Header64{Type: uint16(elf.ET_EXEC), Machine: uint16(machine), Version: 1, Phoff: header, Ehsize: header, Phentsize: segment, Phnum: 1}
	copy(h.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	var file bytes.Buffer
	must.NoError(t, binary.Write(&file, binary.LittleEndian, h),
		binary.Write(&file, binary.LittleEndian, elf.Prog64{Type: uint32(elf.PT_INTERP), Off: header + segment, Filesz: uint64(len(loader) + 1)}))
	return file.String() + loader + "\x00"
}

// sharedLibrary returns the headers of a library, which has neither a loader nor an entry point.
func sharedLibrary(t *testing.T, machine elf.Machine) string {
	const header, segment = 64, 56
	h := elf.Header64{Type: uint16(elf.ET_DYN), Machine: uint16(machine), Version: 1, Phoff: header, Ehsize: header, Phentsize: segment, Phnum: 1}
	copy(h.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	var file bytes.Buffer
	must.NoError(t, binary.Write(&file, binary.LittleEndian, h),
		binary.Write(&file, binary.LittleEndian, elf.Prog64{Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_R), Filesz: header, Memsz: header}))
	return file.String()
}

// The three commands name the same cause, and accept the plugin once it has been replaced.
func TestUnstartablePlugins(t *testing.T) {
	t.Parallel()
	shell, err := os.ReadFile("/bin/sh")
	must.NoError(t, err)
	native, err := elf.NewFile(bytes.NewReader(shell))
	must.NoError(t, err)
	const python = "#!/usr/bin/env python3\n"
	for _, tt := range []struct {
		name, plugin, mounts string
		code                 int
		cause, remedy        string
	}{
		{"another C library", linkedProgram(t, native.Machine, "/lib/ld-other.so.1"), "", 78, "needs the loader /lib/ld-other.so.1", "static build"},
		{"another processor", linkedProgram(t, elf.EM_IA_64, "/lib/ld.so"), "", 78, "linux/ia_64, but this machine is linux/" + runtime.GOARCH, "install a build"},
		{"another system", "\xcf\xfa\xed\xfe\x0c\x00\x00\x01", "", 78, "built for macOS", "install a build"},
		{"shared library", sharedLibrary(t, native.Machine), "", 78, "is a shared library", "build an executable"},
		{"half written", string(shell[:len(shell)/2]), "", 78, "is truncated", "whole file"},
		{"empty", "", "", 78, "is empty", "whole file"},
		{"CRLF", strings.ReplaceAll(soloLauncher, "\n", "\r\n"), "", 78, "CRLF", "to LF"},
		{"CRLF behind env", "#!/usr/bin/env sh\r\n", "", 78, "CRLF", "to LF"},
		{"byte order mark", "\xef\xbb\xbf" + soloLauncher, "", 78, "byte order mark", "without that mark"},
		{"no first line", "exec quorate plugin serve solo\n", "", 78, "nor a script", "#!/bin/sh"},
		{"no interpreter", "#!/opt/venv/bin/pithon\n", "", 78, "interpreter /opt/venv/bin/pithon", "correct the script's"},
		{"no command", "#!/bin/sh\nexec no-engine\n", "", 78, "no-engine", "PATH"},
		{"noexec", soloLauncher, `mount --bind my-raft my-raft; mount -o remount,bind,noexec my-raft`, 78, "mounted with noexec", "another file system"},
		{"no environment", "#!/bin/sh\nexec env -i " + bin + "/quorate plugin serve solo\n", "", 78, "by hand", "pass its environment on"},
		{"no module", python + "import no_raft\n", "", 78, "No module named 'no_raft'", "PYTHONPATH"},
		{"syntax error", python + "def (\n", "", 78, "my-raft\", line 2\n", "correct the script"},
		{"crash", python + "def recover() -> None: [].ned\nrecover()\n", "", 1, "my-raft\", line 2, in recover\n", "its author"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if _, err := exec.LookPath("python3"); err != nil && strings.HasPrefix(tt.plugin, python) {
				t.Skip("needs python3")
			}
			s := pluginSite{t, t.TempDir(), tt.mounts}
			s.install(tt.plugin)
			texts := []string{filepath.Join(s.dir, "my-raft"), tt.cause, tt.remedy}
			s.want("serve --config node.yaml --log-level error", tt.code, texts...)
			s.want("config validate node.yaml", 2, texts...)
			s.want("plugin doctor ./my-raft", 1, texts...)
			s.mounts = ""
			s.install(soloLauncher)
			s.want("config validate node.yaml", 0)
		})
	}
}

// A node runs such a plugin, but one of an earlier release does not.
func TestToolsPointOutABanner(t *testing.T) {
	t.Parallel()
	s := pluginSite{t: t, dir: t.TempDir()}
	s.install("#!/bin/sh\necho engine 3.1\n" + soloLauncher)
	s.want("config validate node.yaml", 0)
	s.want("plugin doctor ./my-raft", 1, `"engine 3.1"`, "on stderr", "earlier releases")
	s.want("plugin verify ./my-raft --only hand", 1, "L7", "engine 3.1")
}

func TestToolsEndBesideAHelper(t *testing.T) {
	t.Parallel()
	s := pluginSite{t: t, dir: t.TempDir()}
	s.install("#!/bin/sh\nsetsid sleep 1000 &\n" + soloLauncher)
	s.want("plugin doctor ./my-raft", 0)
	s.want("plugin verify ./my-raft --only hand", 0, "handshake")
}

func TestDeepDataDirWithReadOnlyTmp(t *testing.T) {
	t.Parallel()
	const serve = "serve --config node.yaml"
	s := pluginSite{t, t.TempDir(), `mount --bind . "$PWD"; mount --rbind /tmp /tmp; mount -o remount,bind,ro /tmp; mount -t tmpfs none /dev/shm`}
	s.install("#!/bin/sh\ntest -w $PLUGIN_UNIX_SOCKET_DIR && echo socket in $PLUGIN_UNIX_SOCKET_DIR >&2\nexit 78\n")
	s.want(serve, 78, "socket in /dev/shm/")
	s.want("config validate node.yaml", 2, "socket in /dev/shm/")
	s.want("plugin doctor ./my-raft", 1, "socket in /dev/shm/")
	s.mounts += "; mkdir /dev/shm/own; mount -t tmpfs none /dev/shm/own; mount -o remount,bind,ro /dev/shm"
	s.want(serve, 78, "bytes, but a socket's directory", "set TMPDIR")
	s.mounts += "; export TMPDIR=/dev/shm/own"
	s.want(serve, 78, "socket in /dev/shm/own/")
}
