//go:build integration && linux

package container

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// container is a container with a read-only root file system and no capabilities. It can be started again; it then
// has its volumes, and a new address.
type container struct {
	t       *testing.T
	image   *image
	network *network

	names []string // the first is its host name
	// The entry point, its arguments and the health check; nil: the image's.
	entrypoint, args, check []string
	env                     []string
	// volumes maps paths in the container to directories. start adds those that the image declares.
	volumes map[string]string

	id, bundle string
	address    netip.Addr
	runtime    *exec.Cmd
	exited     chan struct{}
}

func (w *network) container(t *testing.T, names ...string) *container {
	return &container{t: t, image: theImage(t), network: w, names: names, volumes: map[string]string{}}
}

// addVolume adds an empty volume. As in Docker, it is like the image's directory, or else belongs to root.
func (c *container) addVolume(path string) { c.mountEmpty(path, publicDir(c.t)) }

// addAnonymousVolume is like addVolume, but the directory has the name that Docker gives to a volume without one.
func (c *container) addAnonymousVolume(path string) {
	c.t.Helper()
	dir := filepath.Join(publicDir(c.t), "volumes", fmt.Sprintf("%064x", containers.Add(1)), "_data")
	must.NoError(c.t, os.MkdirAll(dir, 0o755))
	c.mountEmpty(path, dir)
}

func (c *container) mountEmpty(path, dir string) {
	c.t.Helper()
	var s syscall.Stat_t
	if syscall.Stat(filepath.Join(c.image.root, path), &s) == nil {
		must.NoError(c.t, os.Chown(dir, int(s.Uid), int(s.Gid)))
		must.NoError(c.t, syscall.Chmod(dir, s.Mode))
	}
	c.volumes[path] = dir
}

var containers atomic.Int64

func (c *container) start() {
	t := c.t
	t.Helper()
	for path := range c.image.config.Volumes {
		if c.volumes[path] == "" {
			c.addAnonymousVolume(path)
		}
	}
	c.id, c.bundle = fmt.Sprintf("quorate-test-%d-%d", os.Getpid(), containers.Add(1)), t.TempDir()
	var n namespace
	n, c.address = c.network.attach(t, c.names)
	write(t, filepath.Join(c.bundle, "config.json"), c.spec(n))
	log, err := os.Create(filepath.Join(c.bundle, "log"))
	must.NoError(t, err)
	defer log.Close()
	runtime, exited := c.runc("run", "--bundle", c.bundle, c.id), make(chan struct{})
	runtime.Stdout, runtime.Stderr = log, log
	runtime.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM} // runc passes it on
	must.NoError(t, runtime.Start())
	c.runtime, c.exited = runtime, exited
	go func() {
		runtime.Wait()
		close(exited)
	}()
	remove, name := c.runc("delete", "--force", c.id), c.names[0]
	t.Cleanup(func() {
		remove.Run()
		runtime.Process.Kill()
		<-exited
		if t.Failed() {
			lines := strings.Split(read(t, log.Name()), "\n")
			t.Logf("the log of %s:\n%s", name, strings.Join(lines[max(0, len(lines)-40):], "\n"))
		}
	})
}

func (c *container) runc(args ...string) *exec.Cmd {
	return exec.Command("runc", append([]string{"--root", filepath.Join(shared, "runc")}, args...)...)
}

// spec completes the image's runtime configuration, whose working directory stays as it is.
func (c *container) spec(n namespace) string {
	t := c.t
	var file, process, linux map[string]any
	var parts struct {
		Process, Linux json.RawMessage
		Mounts         []map[string]any
	}
	must.NoError(t, json.Unmarshal(c.image.spec, &file))
	must.NoError(t, json.Unmarshal(c.image.spec, &parts))
	must.NoError(t, json.Unmarshal(parts.Process, &process))
	must.NoError(t, json.Unmarshal(parts.Linux, &linux))

	process["terminal"], process["capabilities"], process["rlimits"] = false, map[string]any{}, nil
	process["env"] = slices.Concat(c.image.config.Env, c.env)
	if c.entrypoint != nil {
		process["args"] = slices.Concat(c.entrypoint, c.args)
	} else if c.args != nil {
		process["args"] = slices.Concat(c.image.config.Entrypoint, c.args)
	}
	linux["namespaces"] = []map[string]string{{"type": "pid"}, {"type": "ipc"}, {"type": "uts"}, {"type": "mount"}, {"type": "network", "path": n.Path()}}

	binds := maps.Clone(c.volumes)
	for name, content := range map[string]string{"resolv.conf": "nameserver " + gateway.String() + "\n", "hosts": "127.0.0.1 localhost\n"} {
		binds["/etc/"+name] = filepath.Join(c.bundle, name)
		write(t, binds["/etc/"+name], content)
	}
	mounts := slices.DeleteFunc(parts.Mounts, func(m map[string]any) bool { return binds[fmt.Sprint(m["destination"])] != "" })
	for _, path := range slices.Sorted(maps.Keys(binds)) {
		mounts = append(mounts, map[string]any{"destination": path, "source": binds[path], "type": "bind", "options": []string{"rbind"}})
	}
	file["process"], file["linux"], file["mounts"], file["hostname"] = process, linux, mounts, c.names[0]
	file["root"] = map[string]any{"path": c.image.root, "readonly": true}
	content, err := json.Marshal(file)
	must.NoError(t, err)
	return string(content)
}

// exec runs a command in the container.
func (c *container) exec(args ...string) (string, error) {
	return output(c.runc(append([]string{"exec", c.id}, args...)...))
}

// quorate runs a quorate command in the container.
func (c *container) quorate(args ...string) (string, error) {
	return c.exec(append([]string{"quorate"}, args...)...)
}

// awaitHealth waits until the health check passes.
func (c *container) awaitHealth() {
	c.t.Helper()
	check := c.check
	if check == nil {
		check = c.image.config.Healthcheck.Test
	}
	command := check[1:]
	if check[0] == "CMD-SHELL" {
		command = []string{"/bin/sh", "-c", check[1]}
	}
	eventually(c.t, "the health check of "+c.names[0], func() error {
		c.mustRun()
		_, err := c.exec(command...)
		return err
	})
}

// mustRun ends the test if the container has exited.
func (c *container) mustRun() {
	c.t.Helper()
	select {
	case <-c.exited:
		c.t.Fatalf("%s has exited with %d", c.names[0], c.wait())
	default:
	}
}

// wait returns the exit code.
func (c *container) wait() int {
	c.t.Helper()
	select {
	case <-c.exited:
	case <-time.After(lab.Slack * time.Minute):
		c.t.Fatalf("%s does not exit", c.names[0])
	}
	return c.runtime.ProcessState.ExitCode()
}

func (c *container) log() string { return read(c.t, filepath.Join(c.bundle, "log")) }

// stop sends the image's stop signal to all containers at once, and expects clean stops.
func stop(all ...*container) {
	for _, c := range all {
		c.t.Helper()
		_, err := output(c.runc("kill", c.id, c.image.config.StopSignal))
		must.NoError(c.t, err)
	}
	for _, c := range all {
		if code := c.wait(); code != 0 || !strings.Contains(c.log(), "msg=stopped") {
			c.t.Fatalf("%s did not stop cleanly: exit code %d", c.names[0], code)
		}
		c.network.detach(c.t, c.address)
	}
}

// up starts containers, and waits until they are healthy.
func up(all ...*container) {
	for _, c := range all {
		c.t.Helper()
		c.start()
	}
	for _, c := range all {
		c.awaitHealth()
	}
}
