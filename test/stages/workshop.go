package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/test/sim/tally"
)

// logDir keeps the output of each job's last run.
const logDir = "bin/test-logs"

// toolDir is where make test-tools puts gotestsum and test2json.
const toolDir = "bin/tools"

// timeouts end a test that hangs. They do not judge speed.
var timeouts = map[string]string{quick: "30m", gate: "45m", long: "2h", dist: "2h", stress: "4h"}

// A workshop runs jobs, and compiles each test binary once.
type workshop struct {
	dir      string   // temporary
	tools    string   // the absolute path of toolDir
	binaries sync.Map // func() error, by path
}

// prepare builds quorate, and installs what the jobs need.
func prepare(ctx context.Context, jobs []job, out io.Writer) (*workshop, error) {
	var needs []string
	for _, j := range jobs {
		for _, need := range j.needs {
			if j.tier != quick { // make test installs nothing
				needs = append(needs, need+":"+j.tier)
			}
		}
	}
	slices.Sort(needs)
	for _, args := range [][]string{{"make", "--no-print-directory", "build", "test-tools"}, append([]string{"test/install.sh"}, slices.Compact(needs)...)} {
		if err := command(ctx, out, args...).Run(); err != nil {
			return nil, fmt.Errorf("%s: %w", strings.Join(args, " "), err)
		}
	}
	if err := shareChecksum("bin/quorate"); err != nil {
		return nil, err
	}
	tools, err := filepath.Abs(toolDir)
	if err = errors.Join(err, os.MkdirAll(logDir, 0o755)); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "q") // short, because the paths of sockets are limited
	if err == nil {
		err = os.Chmod(dir, 0o711) // a search keeps its temporary files here, and runs PostgreSQL as another user
	}
	return &workshop{dir: dir, tools: tools}, err
}

// shareChecksum tells the jobs' nodes the checksum of their executable, as package host reads it. On a processor without
// SHA instructions, computing it takes a third of their time.
func shareChecksum(executable string) error {
	info, statErr := os.Stat(executable)
	content, err := os.ReadFile(executable)
	if err = errors.Join(statErr, err); err != nil {
		return err
	}
	return os.Setenv("TEST_QUORATE_SHA256", fmt.Sprintf("%d %d %x", info.Size(), info.ModTime().UnixNano(), sha256.Sum256(content)))
}

func (w *workshop) close() error { return os.RemoveAll(w.dir) }

// command returns a command that ends with ctx, together with its children.
func command(ctx context.Context, out io.Writer, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

var notInFileNames = regexp.MustCompile(`[^\w.]+`)

func fileName(words ...string) string {
	return notInFileNames.ReplaceAllString(strings.Join(words, " "), "-")
}

func (w *workshop) run(ctx context.Context, j job) result {
	began := time.Now()
	r := result{job: j, log: filepath.Join(logDir, fileName(j.name())+".log")}
	r.err = w.fill(ctx, &r)
	r.took, r.interrupted = time.Since(began), ctx.Err() != nil
	return r
}

func (w *workshop) fill(ctx context.Context, r *result) error {
	events, err := filepath.Abs(strings.TrimSuffix(r.log, ".log") + ".json")
	if err != nil {
		return err
	}
	log, err := os.Create(r.log)
	if err != nil {
		return err
	}
	defer log.Close()
	began := time.Now()
	cmd, err := w.commandFor(ctx, r, log)
	r.compiling = time.Since(began)
	if err = errors.Join(err, os.WriteFile(events, nil, 0o644)); err != nil {
		return err
	}
	cmd.Env = append(cmd.Environ(), "GOTESTSUM_JSONFILE="+events, "GOTESTSUM_FORMAT=pkgname")
	seeds := filepath.Join(w.dir, fileName(r.job.name())+".tally")
	if r.job.tier == stress {
		cmd.Env = append(cmd.Env, tally.Variable+"="+seeds)
		cmd.Env = append(cmd.Env, "TMPDIR="+w.dir) // a job that is ended cannot remove its clusters' files
	}
	end := cmd.Cancel
	cmd.Cancel = func() error {
		r.found = showsFind(r.log, events) // the signal causes failures of its own
		return end()
	}
	err = cmd.Run()
	r.addCPU(cmd.ProcessState)
	return errors.Join(err, r.count(events), r.readSkips(), r.readSeeds(seeds))
}

// testsFunction leaves vet to the stage lint. Here it would analyze every dependency again for each set of build flags.
const testsFunction = `sum=$1 timeout=$2 skip=$3; tests() { "$sum" --hide-summary skipped -- -vet=off -ldflags=-w -timeout "$timeout" -skip "$skip" "$@"; }; `

func (w *workshop) commandFor(ctx context.Context, r *result, out io.Writer) (*exec.Cmd, error) {
	j, gotestsum := r.job, filepath.Join(w.tools, "gotestsum")
	var args []string
	timeout := timeouts[j.tier]
	if j.load == background {
		args, timeout = []string{"nice", "-n", "10"}, timeouts[stress] // it may wait for all the others
	}
	if j.command != "" {
		return command(ctx, out, append(args, "bash", "-c", testsFunction+j.command, j.name(), gotestsum, timeout, j.skip)...), nil
	}
	build, run := j.flags()
	binary, err := w.compile(ctx, r, build)
	args = append(args, gotestsum, "--hide-summary", "skipped", "--raw-command", "--", filepath.Join(w.tools, "test2json"), "-t", "-p", j.dir,
		binary, "-test.v=test2json", "-test.paniconexit0", "-test.timeout="+timeout)
	cmd := command(ctx, out, append(args, run...)...)
	cmd.Dir = j.dir
	return cmd, err
}

// compile returns the test binary of r's job. The first job that needs it is charged with the compiler's CPU time.
func (w *workshop) compile(ctx context.Context, r *result, flags []string) (string, error) {
	dir := r.job.dir
	binary := filepath.Join(w.dir, fileName(append([]string{dir}, flags...)...)+".test")
	once, _ := w.binaries.LoadOrStore(binary, sync.OnceValue(func() error {
		var out strings.Builder
		cmd := command(ctx, &out, slices.Concat([]string{"go", "test", "-c", "-vet=off", "-ldflags=-w", "-o", binary}, flags, []string{"./" + dir})...)
		if slices.Contains(flags, "-race") {
			cmd.Env = append(cmd.Environ(), "CGO_ENABLED=1")
		}
		err := cmd.Run()
		r.addCPU(cmd.ProcessState)
		if err != nil {
			return fmt.Errorf("compile the tests of %s: %w\n%s", dir, err, &out)
		}
		return nil
	}))
	return binary, once.(func() error)() //nolint:errcheck // the map holds nothing else
}
