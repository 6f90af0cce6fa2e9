// Command library is etcd-raft with one habit of a wrapped library, which its argument names. Some habits are bugs, and
// some are legal.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/consensus/sdk/faults"
	"github.com/quorate/quorate/consensus/sdk/replicated"
	"github.com/quorate/quorate/plugins/etcdraft"
)

type habit string

func (h habit) panicIn(place string) {
	if string(h) == "panics-in-"+place {
		panic("the library gave up in " + place)
	}
}

func main() {
	h := habit(os.Args[1])
	h.panicIn("main")
	if h == "hides-a-field" {
		type vote struct{ logTerm uint64 } //nolint:unused // it is the mistake
		sdk.Serve(replicated.New(replicated.Config[vote]{Name: "hidden"}))
	}
	if dir := os.Getenv(faults.DirKey); h == "checks-no-faults" && dir != "" {
		exitOn(errors.Join(os.WriteFile(filepath.Join(dir, faults.Armed), nil, 0o600), os.Unsetenv(faults.DirKey)))
	}
	sdk.Serve(&backend{Backend: etcdraft.New(), habit: h})
}

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(consensus.ExitStorage)
	}
}

type backend struct {
	consensus.Backend
	habit  habit
	dir    string
	forgot bool
}

func (b *backend) Describe() consensus.Description {
	b.habit.panicIn("describe")
	d := b.Backend.Describe()
	d.Capabilities = nil
	if b.habit == "has-a-small-window" {
		d.Limits.MaxInflightProposals = 3
	}
	return d
}

func (b *backend) Validate(options json.RawMessage) []consensus.Diagnostic {
	b.habit.panicIn("validate")
	return b.Backend.Validate(options)
}

func (b *backend) Start(ctx context.Context, cfg consensus.StartConfig) error {
	b.habit.panicIn("start")
	b.dir, cfg.DataDir = cfg.DataDir, filepath.Join(cfg.DataDir, "raft")
	if b.manifestIsDamaged() {
		b.habit.panicIn("recovery")
		if b.forgot = strings.HasPrefix(string(b.habit), "forgets-"); !b.forgot {
			return fmt.Errorf("%w: the manifest is damaged, or the directory was moved", consensus.ErrStorageFailed)
		}
		exitOn(os.RemoveAll(cfg.DataDir))
	}
	exitOn(os.MkdirAll(cfg.DataDir, 0o700))
	return b.Backend.Start(ctx, cfg)
}

// manifestIsDamaged checks a file that holds copies of the directory's path.
func (b *backend) manifestIsDamaged() bool {
	path := filepath.Join(b.dir, "MANIFEST")
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		exitOn(os.WriteFile(path, []byte(b.dir), 0o600))
		return false
	}
	exitOn(err)
	return string(data) != strings.Repeat(b.dir, max(len(data)/len(b.dir), 1))
}

func (b *backend) OpenGroup(ctx context.Context, spec consensus.GroupSpec) (consensus.Group, error) {
	b.habit.panicIn("open")
	if b.forgot {
		spec.Mode = consensus.OpenBootstrap
	}
	switch b.habit {
	case "keeps-its-log":
		spec.Tuning.RetainEntries = 1 << 20
	case "compacts-late":
		spec.Tuning.RetainEntries = 1000
	}
	inner, err := b.Backend.OpenGroup(ctx, spec)
	if err != nil {
		return nil, err
	}
	g := group{Group: inner, habit: b.habit, dir: b.dir}
	if b.habit == "has-its-own-log" || b.habit == "panics-in-sync" || b.habit == "ignores-sync-errors" {
		g.log, err = os.OpenFile(filepath.Join(b.dir, "second.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	}
	return g, err
}

func (b *backend) Stop(ctx context.Context) error {
	b.habit.panicIn("stop")
	return b.Backend.Stop(ctx)
}

type group struct {
	consensus.Group
	habit habit
	dir   string
	log   *os.File // if not nil, a second log that injected faults do not reach
}

func (g group) Propose(term uint64, data []byte, done func(consensus.Result)) {
	if g.habit == "forgets-with-a-busy-manifest" {
		path := filepath.Join(g.dir, "MANIFEST")
		manifest, err := os.ReadFile(path)
		exitOn(err)
		exitOn(os.WriteFile(path, append(manifest, g.dir...), 0o600))
	}
	if g.log != nil {
		_, err := g.log.Write(data)
		exitOn(err)
		if err := g.log.Sync(); err != nil && g.habit != "ignores-sync-errors" {
			g.habit.panicIn("sync")
			exitOn(err)
		}
	}
	g.Group.Propose(term, data, done)
}

func (g group) Status() consensus.Status {
	s := g.Group.Status()
	if g.habit == "hides-its-tail" {
		s.LastIndex = s.CommitIndex
	}
	return s
}
