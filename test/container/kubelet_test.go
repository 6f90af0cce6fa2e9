//go:build integration && linux

package container

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The machine of a test's Kubernetes is two more processes of the test's own program. TestMain knows them by their names.
// Both work in the directory that has the settings of containerd and the kubelet.
const (
	keeperName = "kubernetes-keeper"
	initName   = "kubernetes-init"
)

var roles = map[string]func() error{keeperName: keepMachine, initName: initMachine}

// kernelSettings are the values that a kubelet insists on. They hold for the whole kernel, so it sees plain files instead.
var kernelSettings = map[string]string{
	"vm/overcommit_memory": "1", "vm/panic_on_oom": "0", "kernel/panic": "10", "kernel/panic_on_oops": "1",
	"kernel/keys/root_maxkeys": "1000000", "kernel/keys/root_maxbytes": "25000000",
}

// inRole returns a command that runs this program under one of the names in roles.
func inRole(name string) *exec.Cmd {
	return &exec.Cmd{Path: "/proc/self/exe", Args: []string{name}}
}

// cgroupRoot returns where version 2 of the cgroups is mounted, or "".
func cgroupRoot() string {
	for _, dir := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		var s unix.Statfs_t
		if unix.Statfs(dir, &s) == nil && s.Type == unix.CGROUP2_SUPER_MAGIC {
			return dir
		}
	}
	return ""
}

// keepMachine runs the machine in namespaces and a cgroup of its own, until stdin is closed. The kernel then ends every
// process and mount in them. Only the cgroup would remain, so this process outlives a test that is killed, and removes it.
func keepMachine() (err error) {
	dir, err := os.MkdirTemp(cgroupRoot(), "quorate-test-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, removeCgroup(dir)) }()
	cgroup, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer cgroup.Close()
	first := inRole(initName)
	first.Stdin, first.Stdout, first.Stderr = os.Stdin, os.Stdout, os.Stderr
	first.SysProcAttr = &syscall.SysProcAttr{
		UseCgroupFD: true, CgroupFD: int(cgroup.Fd()), Cloneflags: unix.CLONE_NEWPID,
		// Go makes the mounts of an unshared namespace private, so none reaches the real machine.
		Unshareflags: unix.CLONE_NEWNS | unix.CLONE_NEWCGROUP | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC,
	}
	return first.Run()
}

// removeCgroup removes a cgroup without processes, and those below it.
func removeCgroup(root string) error {
	var dirs []string
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			dirs = append(dirs, path)
		}
		return err
	})
	for _, dir := range slices.Backward(dirs) {
		err = errors.Join(err, os.Remove(dir))
	}
	return err
}

// initMachine is the machine's first process. It returns when stdin is closed, or when containerd or the kubelet exits.
func initMachine() error {
	if os.Getpid() != 1 {
		return errors.New("not in namespaces of its own")
	}
	if err := isolate(); err != nil {
		return err
	}
	ended := make(chan error, 2)
	go func() {
		_, err := io.Copy(io.Discard, os.Stdin)
		ended <- err
	}()
	go func() { ended <- runKubelet() }()
	return <-ended
}

// isolate hides what containerd and the kubelet would change on the real machine.
func isolate() error {
	type mount struct {
		source, target, kind string
		flags                uintptr
	}
	mounts := []mount{{"proc", "/proc", "proc", 0}, {"sysfs", "/sys", "sysfs", 0}, {"cgroup2", "/sys/fs/cgroup", "cgroup2", 0}}
	for _, dir := range []string{"/proc/sys/vm", "/proc/sys/kernel", "/proc/sys/fs"} {
		mounts = append(mounts, mount{dir, dir, "", unix.MS_BIND}, mount{"", dir, "", unix.MS_BIND | unix.MS_REMOUNT | unix.MS_RDONLY})
	}
	for setting, value := range kernelSettings {
		file := "sysctl." + filepath.Base(setting)
		if err := os.WriteFile(file, []byte(value+"\n"), 0o644); err != nil {
			return err
		}
		mounts = append(mounts, mount{file, "/proc/sys/" + setting, "", unix.MS_BIND})
	}
	for _, dir := range []string{"/run", "/var/log", "/var/lib"} {
		mounts = append(mounts, mount{"tmpfs", dir, "tmpfs", 0})
	}
	mounts = append(mounts, mount{"", "/", "", unix.MS_REC | unix.MS_SHARED}) // with the containers, as the kubelet requires
	for _, m := range mounts {
		if err := unix.Mount(m.source, m.target, m.kind, m.flags, ""); err != nil {
			return fmt.Errorf("mount %s: %w", m.target, err)
		}
	}
	// runc puts a container's cgroup beside its own, so the programs need one below the top.
	if err := os.Mkdir("/sys/fs/cgroup/programs", 0o755); err != nil {
		return err
	}
	if err := os.WriteFile("/sys/fs/cgroup/programs/cgroup.procs", []byte("1"), 0o644); err != nil {
		return err
	}
	return unix.Sethostname([]byte(machineName))
}

// runKubelet starts containerd and the kubelet, and reaps orphans until one of the two exits.
func runKubelet() error {
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	containerd, err := startLogged("containerd", "--config", "containerd.toml")
	if err != nil {
		return err
	}
	for isAbsent(containerdSocket) { // a kubelet does not wait for it; the test's own limit ends this loop
		time.Sleep(50 * time.Millisecond)
	}
	kubelet, err := startLogged("kubelet", "--config", "kubelet.yaml", "--kubeconfig", os.Getenv("KUBECONFIG"),
		"--root-dir", dir+"/kubelet", "--cert-dir", dir+"/pki", "--node-ip", gateway.String(), "--node-labels", "topology.kubernetes.io/zone="+machineZone)
	if err != nil {
		return err
	}
	for {
		switch pid, err := unix.Wait4(-1, nil, 0, nil); {
		case pid == containerd, pid == kubelet:
			return errors.New("containerd or the kubelet has exited")
		case err != nil && !errors.Is(err, unix.EINTR):
			return err
		}
	}
}

// startLogged starts a program that writes to PROGRAM.log, and returns its process id.
func startLogged(program string, args ...string) (int, error) {
	log, err := os.Create(program + ".log")
	if err != nil {
		return 0, err
	}
	defer log.Close()
	cmd := exec.Command(program, args...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	return cmd.Process.Pid, nil
}

func isAbsent(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
