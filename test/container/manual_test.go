//go:build integration && linux

package container

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/test/examples"
	"github.com/quorate/quorate/test/must"
)

// scripts returns the commands of each shell block of a page. test/cli compares the output that they show.
func scripts(t *testing.T, page string) (all []string) {
	t.Helper()
	for _, b := range examples.Blocks(page, read(t, filepath.Join(repository, page))) {
		all = append(all, b.Script)
	}
	return all
}

// section returns the text between a heading of a page and the next one.
func section(t *testing.T, page, heading string) string {
	t.Helper()
	_, rest, ok := strings.Cut(read(t, filepath.Join(repository, page)), "## "+heading+"\n")
	if !ok {
		t.Fatalf("%s has no heading %q", page, heading)
	}
	text, _, _ := strings.Cut(rest, "\n##")
	return text
}

// machine is a checkout on a host without a network, where a reader types commands.
type machine struct {
	t    *testing.T
	dir  string
	host namespace
	env  []string
	// limit ends a script that hangs, so that the test can say why. 0 is no limit.
	limit time.Duration
}

func (m *machine) command(script string) *exec.Cmd {
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = m.dir, append(os.Environ(), m.env...)
	return cmd
}

// try runs a script, which gets any further arguments from $0 on.
func (m *machine) try(script string, args ...string) (string, error) {
	cmd := m.command(script)
	cmd.Args = append(cmd.Args, args...)
	if m.limit > 0 { // timeout also ends the script's children
		limited := exec.Command("timeout", append([]string{"--verbose", fmt.Sprint(m.limit.Seconds())}, cmd.Args...)...)
		cmd.Path, cmd.Args, cmd.Err = limited.Path, limited.Args, limited.Err
	}
	return m.host.output(cmd)
}

// await repeats a script until it succeeds.
func (m *machine) await(script string) {
	m.t.Helper()
	eventually(m.t, script, func() error {
		_, err := m.try(script)
		return err
	})
}

func (m *machine) run(script string) string {
	m.t.Helper()
	out, err := m.try(script)
	must.NoError(m.t, err)
	return out
}

// refuses runs a script that must fail for a reason.
func (m *machine) refuses(script, reason string) {
	m.t.Helper()
	if _, err := m.try(script); err == nil || !strings.Contains(err.Error(), reason) {
		m.t.Errorf("%s: got %v, want %q", script, err, reason)
	}
}

// serve runs a server until the test ends, and waits until a command succeeds.
func (m *machine) serve(server, ready string) {
	m.t.Helper()
	log := filepath.Join(m.t.TempDir(), "log")
	cmd := m.command("exec " + server + " >" + log + " 2>&1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must.NoError(m.t, m.host.Do(cmd.Start))
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	m.t.Cleanup(func() {
		cmd.Process.Kill()
		<-exited
	})
	eventually(m.t, server, func() error {
		if len(exited) > 0 {
			m.t.Fatalf("%s has exited:\n%s", server, read(m.t, log))
		}
		_, err := m.try(ready)
		return err
	})
}

// withPodman makes docker on a machine stand for a Podman of its own, and for Docker Compose on top of it. Its image
// golang:1.27 is this machine's Go. It returns the path of Podman's socket.
func (m *machine) withPodman() string {
	t := m.t
	dir, err := os.MkdirTemp("", "podman") // short enough for sockets
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, os.RemoveAll(dir)) })
	write(t, dir+"/containers.conf", fmt.Sprintf("[containers]\ndefault_ulimits = []\n[engine]\nruntime = 'runc'\ncgroup_manager = 'cgroupfs'\n"+
		"events_logger = 'file'\ntmp_dir = '%s/tmp'\n[network]\nnetwork_backend = 'netavark'\nnetwork_config_dir = '%[1]s/networks'\n", dir))
	write(t, dir+"/storage.conf", fmt.Sprintf("[storage]\ndriver = 'vfs'\ngraphroot = '%s/root'\nrunroot = '%[1]s/run'\n", dir))
	goEnv := strings.Fields(run(t, "go", "env", "GOROOT", "GOMODCACHE", "GOCACHE"))
	must.NoError(t, os.WriteFile(dir+"/docker", fmt.Appendf(nil, `#!/bin/sh
case $1 in
  compose) shift; DOCKER_HOST=unix://%s/socket exec docker-compose "$@" ;;
  build) shift; exec podman build --format docker --pull-never --network none --ulimit nofile=4096:4096 --ulimit nproc=4096:4096 \
    -v /usr:/usr:ro -v %s:/goroot:ro -v %s:/gomodcache -v %s:/gocache "$@" ;;
  *) exec podman "$@" ;;
esac
`, dir, goEnv[0], goEnv[1], goEnv[2]), 0o755))
	m.env = append(m.env, "CONTAINERS_CONF="+dir+"/containers.conf", "CONTAINERS_STORAGE_CONF="+dir+"/storage.conf", "PATH="+dir+":"+m.dir+"/bin:"+os.Getenv("PATH"))
	// Podman's bridge changes its hardware address when a container is added, which cuts the first one off from DNS.
	m.run("echo 1 >/proc/sys/net/ipv4/conf/all/arp_notify")
	m.serve("podman system service --time 0 unix://"+dir+"/socket", "test -S "+dir+"/socket")
	t.Cleanup(func() { m.run("podman rm --all --force --time 0") })
	m.run(`mkdir -p ` + dir + `/golang/tmp && cd ` + dir + `/golang && ln -s usr/bin usr/lib usr/lib64 . && tar -c . | podman import ` +
		`-c 'ENV PATH=/goroot/bin:/usr/bin' -c 'ENV GOMODCACHE=/gomodcache' -c 'ENV GOCACHE=/gocache' -c 'ENV GOPROXY=off' - golang:1.27`)
	return dir + "/socket"
}

// Follows docs/operations/containers.md.
//
//test:dist
func TestManualOnContainers(t *testing.T) {
	theImage(t) // which also downloads what the build needs
	need(t, "the commands in containers.md", "podman", "docker-compose", "iptables", "git", "shasum")
	m := &machine{t: t, dir: checkout(t, "022"), host: newNamespace(t), env: []string{"GOPROXY=off"}}
	m.run("git init -q && git add -A && git -c user.name=test -c user.email=test@localhost commit -qm test && make build")
	m.withPodman()
	steps := scripts(t, "docs/operations/containers.md")
	if len(steps) != 5 {
		t.Fatalf("the page has %d blocks; make this test run all of them", len(steps))
	}
	load, build, oneNode, compose, plugin := steps[0], steps[1], steps[2], steps[3], steps[4]

	m.run(load)
	wantIn(t, "the node's output", m.run(oneNode), "\nhello\n")
	wantIn(t, "the stopped node", m.run("docker inspect --type container -f '{{.State.ExitCode}}' quorate"), "0\n")
	m.run("docker start quorate && docker exec quorate quorate cluster health --wait && docker exec quorate quorate probe")
	wantIn(t, "the restarted node", m.run("quorate consume orders -o start -e && docker rm -f quorate"), "hello\n")
	wantIn(t, "the cluster's status", m.run(compose), "hashicorp-raft")
	wantIn(t, "the plugin's status", m.run(plugin), "myraft")
	wantIn(t, "the plugin's check", m.run("docker run --rm --read-only --read-only-tmpfs=false -e QUORATE_CONSENSUS__BACKEND=myraft quorate-myraft config validate"), "backend myraft")

	m.run("docker untag quorate:latest\n" + build + "docker save -q -o built.tar quorate")
	made, err := unpack("oci-archive:"+m.dir+"/bin/quorate-image.tar", t.TempDir())
	must.NoError(t, err)
	built, err := unpack("docker-archive:"+m.dir+"/built.tar", t.TempDir())
	must.NoError(t, err)
	delete(built.config.Labels, "io.buildah.version")
	if diff := cmp.Diff(made.config, built.config); diff != "" {
		t.Errorf("the Dockerfile's settings differ (-make +Dockerfile):\n%s", diff)
	}
	const list = `find . -mindepth 1 -printf '%p %y %m %U:%G\n' -type f -exec sha256sum {} + | sort`
	if diff := cmp.Diff(shell(t, made.root, list), shell(t, built.root, list)); diff != "" {
		t.Errorf("the Dockerfile's files differ (-make +Dockerfile):\n%s", diff)
	}
}
