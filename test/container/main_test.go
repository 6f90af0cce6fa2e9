//go:build integration && linux

package container

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

const (
	repository = "../.."
	version    = "v9.8.7"
)

var backends = []string{"etcd-raft", "hashicorp-raft"}

// shared is a directory that outlives the tests, for the image.
var shared string

func TestMain(m *testing.M) {
	if role := roles[os.Args[0]]; role != nil {
		if err := role(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	var err error
	if shared, err = os.MkdirTemp("", "quorate-container-test-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(shared)
	m.Run()
}

// image is an image that has been unpacked for this machine.
type image struct {
	archive string
	root    string // the root file system
	spec    []byte // the runtime's configuration, which umoci derives from the image's
	config  imageConfig
}

// imageConfig is the part of an image's configuration that says how to run it.
type imageConfig struct {
	User, WorkingDir, StopSignal string
	Env, Entrypoint, Cmd         []string
	Volumes, ExposedPorts        map[string]struct{}
	Labels                       map[string]string
	Healthcheck                  struct {
		Test                           []string
		Interval, Timeout, StartPeriod time.Duration
		Retries                        int
	}
}

var makeImage = sync.OnceValues(func() (*image, error) {
	archive := filepath.Join(shared, "image.tar")
	if _, err := output(exec.Command("make", "-C", repository, "image", "ARCHS="+runtime.GOARCH, "VERSION="+version, "ARCHIVE="+archive)); err != nil {
		return nil, err
	}
	img, err := unpack("oci-archive:"+archive, shared)
	if err == nil {
		img.archive = archive
	}
	return img, err
})

// theImage returns the output of `make image`.
func theImage(t *testing.T) *image {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("SKIPPED, and so not tested: the container image, which only root can run here")
	}
	need(t, "the container image", "make", "skopeo", "umoci", "runc", "ip")
	img, err := makeImage()
	must.NoError(t, err)
	return img
}

// unpack unpacks an image, named as for skopeo, into dir.
func unpack(source, dir string) (*image, error) {
	layout, bundle := filepath.Join(dir, "layout")+":image", filepath.Join(dir, "bundle")
	var config string
	for _, args := range [][]string{
		{"skopeo", "--insecure-policy", "copy", source, "oci:" + layout},
		{"umoci", "unpack", "--image", layout, bundle},
		{"skopeo", "inspect", "--config", "--raw", source},
	} {
		var err error
		if config, err = output(exec.Command(args[0], args[1:]...)); err != nil {
			return nil, err
		}
	}
	var file struct{ Config imageConfig }
	if err := json.Unmarshal([]byte(config), &file); err != nil {
		return nil, err
	}
	spec, err := os.ReadFile(filepath.Join(bundle, "config.json"))
	return &image{root: filepath.Join(bundle, "rootfs"), spec: spec, config: file.Config}, err
}

// need skips a test if a program is missing.
func need(t *testing.T, what string, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED, and so not tested: %s (missing %s)", what, program)
		}
	}
}

// output returns what a command prints on stdout. Its error has all that it prints.
func output(cmd *exec.Cmd) (string, error) {
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String(), fmt.Errorf("%s: %w\n%s%s", strings.Join(cmd.Args, " "), err, &stdout, &stderr)
	}
	return stdout.String(), nil
}

// run runs a program that must succeed.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := output(exec.Command(program, args...))
	must.NoError(t, err)
	return out
}

// eventually repeats a step until it succeeds.
func eventually(t *testing.T, what string, step func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*30*time.Second)
	defer cancel()
	must.NoError(t, lab.Await(ctx, what, func(ctx context.Context) (bool, string) {
		err := step()
		if err != nil { // steps start processes, which would take the nodes' CPU time
			select {
			case <-ctx.Done():
			case <-time.After(200 * time.Millisecond):
			}
		}
		return err == nil, fmt.Sprint(err)
	}))
}

func write(t *testing.T, path, content string) {
	t.Helper()
	must.NoError(t, os.WriteFile(path, []byte(content), 0o644))
	must.NoError(t, os.Chmod(path, 0o644)) // for the image's user, whatever the umask
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	must.NoError(t, err)
	return string(content)
}

// publicDir returns a directory that the image's user can read.
func publicDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must.NoError(t, os.Chmod(dir, 0o755))
	return dir
}

func wantIn(t *testing.T, what, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s lacks %q:\n%s", what, part, text)
		}
	}
}
