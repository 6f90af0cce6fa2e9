package backend

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/loglet"
)

// A backend for topics is launched again whenever a loglet needs it stopped, and it starts without groups. Its host therefore
// neither knows which options worked before, nor can it try new ones on the logs. This file does both across launches.

// launches remembers the earlier launches of each backend by this process. It is safe for concurrent use.
type launches struct {
	mu     sync.Mutex
	byName map[string]pastLaunches
}

// pastLaunches is what a launch learns from those before it.
type pastLaunches struct {
	// worked reports that the backend has opened a log since the node started.
	worked bool
	// refusal is why it cannot use the options of the reading with the serial refusedIn, or nil.
	refusal   error
	refusedIn uint64
}

func (l *launches) of(name string) pastLaunches {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byName[name]
}

func (l *launches) change(name string, edit func(*pastLaunches)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	past := l.byName[name]
	edit(&past)
	l.byName[name] = past
}

// refuse keeps later launches from using the options of a reading. A nil reason lets them try again.
func (l *launches) refuse(name string, serial uint64, why error) {
	l.change(name, func(past *pastLaunches) { past.refusal, past.refusedIn = why, serial })
}

// withPresentOptions updates a candidate whose survey may predate a reload, and returns the reading that it then follows.
// A host learns only of the reloads after its launch.
func (t *Topics) withPresentOptions(ctx context.Context, name string, c candidate) (candidate, chosen, error) {
	for {
		reading := t.Config.get()
		if c.answer == nil {
			return c, reading, nil
		}
		s := survey{cfg: reading.cfg, builtIn: t.BuiltIn, earlier: map[string]candidate{name: c}, sockets: name + datadir.TopicsMark, only: name}
		found, err := s.run(ctx)
		if err != nil {
			return c, reading, err
		}
		if fresh := found[name]; fresh.answer != nil && fresh.External.equal(c.External) {
			c.Options, c.answer, c.optionsError = fresh.Options, fresh.answer, fresh.optionsError
		}
		if t.Config.get().serial == reading.serial {
			return c, reading, nil
		}
	}
}

// launchWithOptions starts a backend with the configured options, or else with those that last opened its logs.
func (t *Topics) launchWithOptions(ctx context.Context, name string, c candidate) (*topicsProcess, error) {
	c, reading, err := t.withPresentOptions(ctx, name, c)
	if err != nil {
		return nil, err
	}
	proven, err := t.provenDefinition(name, c.definition)
	if err != nil {
		return nil, err
	}
	past := t.launches.of(name)
	if sameOptions(c.definition, proven) {
		launched, err := t.launchBackend(ctx, reading.cfg, name, proven, proven)
		if err == nil && past.worked && c.optionsError != nil { // the survey has chosen the old options
			launched.restarts.refuse(reading.serial, c.optionsError)
		}
		return launched, err
	}

	refusal := past.refusal
	if refusal == nil || past.refusedIn != reading.serial {
		launched, err := t.launchBackend(ctx, reading.cfg, name, c.definition, proven)
		// After a restart of the node, the old options may name a store that has been abandoned on purpose. A driver also
		// answers a wrong password with ErrInvalidArgument, so only data that needs the old options justifies them.
		// If the survey has refused the options, the backend runs only to return its topics to in-sync replicas.
		mayFallBack := past.worked || c.optionsError != nil || errors.Is(err, consensus.ErrDataIncompatible)
		if err == nil || ctx.Err() != nil || !mayFallBack {
			return launched, err
		}
		refusal = err
	}
	launched, err := t.launchBackend(ctx, reading.cfg, name, proven, proven)
	if err != nil {
		t.launches.refuse(name, reading.serial, nil) // the configured options may be the ones that work next time
		return nil, fmt.Errorf("%w; with its former options: %w", refusal, err)
	}
	launched.restarts.fallBack(reading.serial, refusal)
	return launched, nil
}

// provenDefinition returns d with the options that last opened the backend's logs. If it has no logs, or they are those of
// another build, that is d itself.
func (t *Topics) provenDefinition(name string, d definition) (definition, error) {
	s := survey{cfg: t.Config.Current()}
	if !s.hasGroups(name) {
		return d, nil
	}
	remembered, err := s.remembered(name)
	if err != nil {
		return d, err
	}
	var known definition // an implied one is not recorded
	if len(remembered) > 0 {
		known = remembered[0]
	}
	if known.External.equal(d.External) {
		d.Options = known.Options
	}
	return d, nil
}

// sameOptions compares options as a plugin gets them, because the data directory and the config file have different types for
// a number.
func sameOptions(a, b definition) bool {
	if len(a.Options) == 0 || len(b.Options) == 0 {
		return len(a.Options) == len(b.Options)
	}
	first, firstErr := json.Marshal(a.Options)
	second, secondErr := json.Marshal(b.Options)
	return firstErr == nil && secondErr == nil && bytes.Equal(first, second)
}

// blamesOptions reports whether an error in opening a log may mean that the backend's options do not suit that log.
func blamesOptions(err error) bool {
	return errors.Is(err, consensus.ErrDataIncompatible) || errors.Is(err, consensus.ErrInvalidArgument)
}

// A trial watches one launch open the logs that it has found. It records new options once a log has opened, and ends the
// launch if they do not suit one. It is safe for concurrent use.
type trial struct {
	topics *Topics
	name   string
	dir    datadir.TopicsDir
	// relaunch reports that proven has worked since the node started.
	relaunch bool
	// failed is closed once failure is set.
	failed chan struct{}

	mu              sync.Mutex
	proven, running definition
	untried         []consensus.GroupID
	opened          bool // some log has opened
	suspect         bool // the plugin may have other options than proven
	failure         error
}

func (t *Topics) newTrial(name string, dir datadir.TopicsDir, running, proven definition) (*trial, error) {
	stored, err := dir.GroupIDs()
	return &trial{
		topics: t, name: name, dir: dir, relaunch: t.launches.of(name).worked, failed: make(chan struct{}),
		proven: proven, running: running, untried: stored, suspect: !sameOptions(running, proven),
	}, err
}

// restarting is called before the host may restart the plugin with d.
func (tr *trial) restarting(d definition) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.suspect = tr.suspect || !sameOptions(d, tr.proven)
}

// restarted is called once the plugin runs with d. The host has tried that only on the logs that were open.
func (tr *trial) restarted(d definition) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.running = d
	unproven := !tr.opened && len(tr.untried) > 0 && d.External.equal(tr.proven.External)
	if tr.failure == nil && !unproven {
		tr.proven, tr.suspect = d, false
		tr.topics.record(tr.dir, d)
	}
}

// judge takes the outcome of opening a log, and returns the error for its member. A member takes the backend's own error for
// permanent damage, so it gets none that other options may cure.
func (tr *trial) judge(g consensus.GroupID, err error) error {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	inWrongStore := tr.relaunch && !tr.opened && errors.Is(err, consensus.ErrGroupNotFound)
	switch {
	case tr.failure != nil:
	case err == nil:
		tr.noteOpened(g)
	case tr.suspect && slices.Contains(tr.untried, g) && (blamesOptions(err) || inWrongStore):
		tr.fail(err)
	default:
		return err
	}
	return tr.failure
}

// noteOpened records the options at the first log. The caller holds mu.
func (tr *trial) noteOpened(g consensus.GroupID) {
	tr.untried = slices.DeleteFunc(tr.untried, func(id consensus.GroupID) bool { return id == g })
	if tr.opened {
		return
	}
	tr.opened = true
	tr.topics.launches.change(tr.name, func(past *pastLaunches) { past.worked = true })
	if !sameOptions(tr.running, tr.proven) {
		tr.topics.record(tr.dir, tr.running)
	}
}

// fail makes the next launch use the proven options. The caller holds mu.
func (tr *trial) fail(why error) {
	tr.topics.record(tr.dir, tr.proven) // another log may have opened first
	tr.topics.launches.refuse(tr.name, tr.topics.Config.get().serial, why)
	tr.failure = fmt.Errorf("%w: %s", loglet.ErrRelaunch, why.Error())
	close(tr.failed)
}

// outcome returns why the launch has been ended, or nil.
func (tr *trial) outcome() error {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return tr.failure
}
