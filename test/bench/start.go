package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/cmd/quorate/bench"
	"github.com/quorate/quorate/test/lab"
)

// manyPartitions is the partition count of a large node.
const manyPartitions = 10_000

// patience bounds a single wait.
const patience = 2 * time.Minute

// start measures the time until a node is ready, and its memory at idle.
func start(ctx context.Context, r *runner) ([]figure, error) {
	t := table{}
	var failed error
	for range choose(r, 3, 7) {
		if failed = r.startOnce(ctx, t); failed != nil {
			break
		}
	}
	if len(t["empty, again"]) == 0 {
		return nil, failed
	}
	empty, service, again, many := t["empty"], t["service"], t["empty, again"], t["10 000 partitions"]
	each := samples{}
	for i := range many["PSS MB"] {
		each = append(each, (many["PSS MB"][i]-again["PSS MB"][i])*1e6/manyPartitions/1e3)
	}
	out := []figure{
		shown("start to ready, empty", empty["s"].seen("%.2f s"), t),
		judged("idle memory, broker and plugin: PSS", "<= 40 MB", service["PSS MB"].seen("%.0f MB")+
			fmt.Sprintf(" as a service: mapped files %.1f, the broker's own %.1f, the plugin's own %.1f; the full executable needs %.0f MB",
				service["files MB"].median(), service["broker MB"].median(), service["plugin MB"].median(), again["PSS MB"].median()),
			service["PSS MB"].median() <= 40, nil),
		judged("memory per idle partition: PSS", "<= 4 KB", each.seen("%.2f KB"), failed == nil && each.median() <= 4, nil),
	}
	return append(out, ratio("start to ready, 10 000 partitions", "s", many["s"], many["open s"], 2, "opening the files")...), failed
}

func (r *runner) startOnce(ctx context.Context, t table) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c, err := r.cluster(1, settings(r.modes[len(r.modes)-1]))
	if err != nil {
		return err
	}
	defer r.discard(c)
	n := c.Node(1)
	n.Binary = filepath.Join(n.Dir, "quorate")
	restartAs := func(variant, executable string) error {
		if n.Running() {
			if err := n.Stop(ctx); err != nil {
				return err
			}
		}
		if err := install(ctx, executable, n.Binary); err != nil {
			return err
		}
		return r.timeStart(ctx, n, t, variant)
	}
	service := filepath.Join(filepath.Dir(r.binary), "server", "quorate") // where make server puts it
	for _, s := range [][2]string{{"empty", r.binary}, {"service", service}, {"empty, again", r.binary}} {
		if err := restartAs(s[0], s[1]); err != nil {
			return err
		}
	}
	begun := time.Now()
	var got bench.ProduceResult // the load creates the topic and writes a record to each partition
	s := &server{bootstrap: c.Bootstrap(), cluster: c}
	if err := r.load(ctx, s, &got, "produce", "many", "-p", strconv.Itoa(manyPartitions), "-r", "1", "-n", strconv.Itoa(manyPartitions), "--record-size", "100", "--batch-size", "100"); err != nil {
		return err
	}
	fmt.Fprintf(r.log, "create   10 000 partitions, and a record in each: %.2f s\n", time.Since(begun).Seconds())
	if err := n.Stop(ctx); err != nil {
		return err
	}
	begun = time.Now()
	if err := walkFiles(n.DataDir(), openAndRead); err != nil {
		return err
	}
	t.add("10 000 partitions", "open s", time.Since(begun).Seconds())
	return r.timeStart(ctx, n, t, "10 000 partitions")
}

// install copies an executable as a package would. The page cache holds a freshly linked file in larger pages, so
// Linux would map up to 3 MB more of it.
func install(ctx context.Context, executable, as string) error {
	if out, err := exec.CommandContext(ctx, "install", executable, as).CombinedOutput(); err != nil {
		return fmt.Errorf("copy an executable (build them with: make build server): %w: %s", err, out)
	}
	return nil
}

// openAndRead reads a file's first block, which is the least that a start has to do with it.
func openAndRead(path string, info fs.FileInfo) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = f.Read(make([]byte, min(info.Size(), 4096)))
	return errors.Join(err, f.Close())
}

// lastLine returns the last line of a failed program's output, which gives the reason.
func lastLine(err error) string {
	lines := strings.Split(strings.TrimSpace(err.Error()), "\n")
	last := lines[len(lines)-1]
	if _, reason, ok := strings.Cut(last, "quorate: "); ok {
		last = reason
	}
	return last[max(0, len(last)-100):]
}

// timeStart starts a node, and lets it idle for a moment.
func (r *runner) timeStart(ctx context.Context, n *lab.Node, t table, variant string) error {
	begun := time.Now()
	if err := n.Start(); err != nil {
		return err
	}
	if err := n.AwaitReady(ctx); err != nil {
		return err
	}
	t.add(variant, "s", time.Since(begun).Seconds())
	idle := time.NewTimer(2 * time.Second)
	defer idle.Stop()
	select {
	case <-idle.C:
	case <-ctx.Done():
		return ctx.Err()
	}
	plugin, err := n.PluginPID()
	if err != nil {
		return err
	}
	var pss, files float64
	for process, pid := range map[string]int{"broker": n.PID(), "plugin": plugin} {
		mb, err := memoryOf(pid)
		if err != nil {
			return err
		}
		t.add(variant, process+" MB", mb["Pss_Anon"])
		pss, files = pss+mb["Pss"], files+mb["Pss_File"]
	}
	t.add(variant, "PSS MB", pss)
	t.add(variant, "files MB", files)
	fmt.Fprintf(r.log, "start    %s: %.2f s; %.1f MB, of which %.1f are mapped files\n", variant, time.Since(begun).Seconds()-2, pss, files)
	return nil
}

// memoryOf returns the kernel's figures for a process, in MB. Pss counts the executable that broker and
// plugin share only once.
func memoryOf(pid int) (map[string]float64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	mb := map[string]float64{}
	for line := range strings.Lines(string(b)) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, " kB\n"), ":")
		if kib, err := strconv.ParseFloat(strings.TrimSpace(value), 64); err == nil { // the first line has addresses
			mb[name] = kib * 1024 / 1e6
		}
	}
	return mb, err
}

// recovery kills a node under load and measures how long it takes to be ready again.
func recovery(ctx context.Context, r *runner) ([]figure, error) {
	t := table{}
	mode := r.modes[len(r.modes)-1] // the default
	err := r.interleave(ctx, []string{"warm", "cold"}, func(variant string) error {
		return r.recoverOnce(ctx, t, mode, variant == "cold")
	})
	if err != nil {
		return nil, err
	}
	warm, cold := t["warm"]["s"], t["cold"]["s"]
	return []figure{
		judged("recovery after kill -9, "+syncLabel(mode), "<= 1 s", fmt.Sprintf("%s, max %.2f s; %s", warm.seen("%.2f s"), warm.max(), t["warm"]["GB"].seen("%.1f GB in the log")), warm.max() <= 1, t),
		judged("recovery with a cold page cache, as after a power loss, "+syncLabel(mode), "<= 2 s", fmt.Sprintf("%s, max %.2f s", cold.seen("%.2f s"), cold.max()), cold.max() <= 2, nil),
	}, nil
}

func (r *runner) recoverOnce(ctx context.Context, t table, mode string, cold bool) error {
	s, err := r.start(ctx, mode, 1)
	if err != nil {
		return err
	}
	defer s.stop()
	n := s.cluster.Node(1)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	loading, stop := context.WithCancel(ctx)
	defer stop()
	failed := make(chan error, 1)
	go func() {
		var got bench.ProduceResult
		failed <- r.load(loading, s, &got, "produce", "load", "-p", "12", "--record-size", "1000", "--batch-size", "64KiB", "-d", "1m", "--connections", connections)
	}()
	timer := time.NewTimer(choose(r, 4*time.Second, 10*time.Second))
	defer timer.Stop()
	select {
	case err := <-failed:
		return fmt.Errorf("the load ended early: %w", err)
	case <-timer.C:
	}
	if err := n.Kill(); err != nil {
		return err
	}
	stop()
	<-failed //nolint:errcheck // it was killed
	variant := "warm"
	if cold {
		variant = "cold"
		if err := evict(n.DataDir()); err != nil {
			return err
		}
	}
	bytes, err := logBytes(n.DataDir())
	if err != nil {
		return err
	}
	begun := time.Now()
	if err := n.Start(); err != nil {
		return err
	}
	if err := n.AwaitReady(ctx); err != nil {
		return err
	}
	t.add(variant, "s", time.Since(begun).Seconds())
	t.add(variant, "GB", float64(bytes)/1e9)
	fmt.Fprintf(r.log, "recovery %s: %.2f s, %.2f GB\n", variant, time.Since(begun).Seconds(), float64(bytes)/1e9)
	var got bench.ProduceResult // check that the node accepts records again
	s.pids = pidsOf(s.cluster)
	return r.load(ctx, s, &got, "produce", "load", "-n", "12", "--record-size", "1000", "--batch-size", "1000")
}

// walkFiles calls do with every file below a directory.
func walkFiles(dir string, do func(path string, info fs.FileInfo) error) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		info, err := d.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		return do(path, info)
	})
}

// logBytes is the size of the partitions' logs.
func logBytes(dir string) (sum int64, err error) {
	err = walkFiles(dir, func(path string, info fs.FileInfo) error {
		if strings.HasSuffix(path, ".log") {
			sum += info.Size()
		}
		return nil
	})
	return sum, err
}

// evict takes a directory's files out of the page cache.
func evict(dir string) error {
	return walkFiles(dir, func(path string, _ fs.FileInfo) error {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := f.Sync(); err != nil { // dirty pages cannot be evicted
			return err
		}
		return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	})
}
