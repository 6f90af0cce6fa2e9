package loglet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// cleanup carries out what fateOf decides. No other code destroys a backend's logs or sets them aside. It is safe for
// concurrent use.
//
// A running backend destroys single groups, but only the whole directory of a stopped one can be copied or set aside.
type cleanup struct {
	broker    int32
	node      Node
	log       *slog.Logger
	ledger    *ledger
	evacuator *evacuator
	// matched is the newest image whose departed members have all stopped. The supervisor sets it.
	matched atomic.Pointer[metadata.Image]
	// released is called when a backend may have nothing left to do in its store.
	released func()
	// postponed is called when a later image than its argument may allow a log to be destroyed.
	postponed func(*metadata.Image)
}

// A verdict is the fate of one group.
type verdict struct {
	StoredGroup
	fate   fate
	reason string
}

// needsBackend reports whether a running backend has to act on the group.
func (v verdict) needsBackend() bool {
	return v.fate == evacuate || v.fate == destroy || v.fate == retire
}

// find returns the first verdict with one of the fates.
func find(verdicts []verdict, fates ...fate) (_ verdict, ok bool) {
	n := slices.IndexFunc(verdicts, func(v verdict) bool { return slices.Contains(fates, v.fate) })
	if n < 0 {
		return verdict{}, false
	}
	return verdicts[n], true
}

// judge returns the fate of a group on a node that runs.
func (c *cleanup) judge(backend string, g StoredGroup, onStore bool, img *metadata.Image) verdict {
	e := c.ledger.of(logID{backend, g.ID}).evidence
	e.broker = c.broker
	e.labels = g.Labels
	e.onStore = onStore
	e.hasAside = c.evacuator.aside != nil
	fate, reason := fateOf(g.ID, e, img)
	if reason == notCaughtUp {
		c.postponed(img)
	}
	return verdict{g, fate, reason}
}

// judgeAll returns the fates of a backend's groups on a node that runs.
func (c *cleanup) judgeAll(backend string, onStore bool) (verdicts []verdict, _ error) {
	// The image comes first. Otherwise a group could be created and removed after the listing, and count as gone.
	img := c.matched.Load()
	groups, err := c.node.Groups(backend)
	if err != nil {
		return nil, err
	}
	stored := map[consensus.GroupID]bool{}
	for _, g := range groups {
		stored[g.ID] = true
		verdicts = append(verdicts, c.judge(backend, g, onStore, img))
	}
	c.ledger.forget(backend, func(id consensus.GroupID) bool { return !stored[id] && StoredGroup{ID: id}.removed(img) })
	return verdicts, nil
}

// preserve saves the records that running a backend would destroy. Call it before the node launches any. unborn is the
// next loglet in the node's first image.
func (c *cleanup) preserve(ctx context.Context, backend string, img *metadata.Image, unborn consensus.GroupID) error {
	groups, err := c.node.Groups(backend)
	if err != nil {
		return fmt.Errorf("list the loglets of %s: %w", backend, err)
	}
	switch v := c.examine(ctx, backend, groups, img, unborn); v.fate {
	case setAside:
		c.log.Warn("setting aside a backend's logs for topics, which are newer than the metadata", "backend", backend)
		if err := c.node.SetAside(backend); err != nil {
			return fmt.Errorf("set aside the loglets of %s: %w", backend, err)
		}
		return nil
	case copyAside:
		c.warnOfCopy(backend, v.ID)
		// Until the copy is made, the backend stays down, and its directory can only be set aside.
		c.ledger.noteStranded(logID{backend, v.ID})
		c.ledger.demandCopy(backend)
		if err := c.beforeLaunch(backend); err != nil { // the node's other partitions do not need this backend
			c.log.Warn("cannot copy a backend's logs for topics; it does not start until it can", "backend", backend, "error", err)
		}
	default:
		// A log that its labels protect was not inspected. It has to stay even if the topics of those labels are deleted.
		for _, g := range groups {
			if c.judge(backend, g, false, img).fate == setAside {
				c.ledger.noteStranded(logID{backend, g.ID})
			}
		}
	}
	return nil
}

// examine returns the verdict that decides on a backend's directory at the node's start: setAside, copyAside or keep.
// Reading a log and asking for a store are slow, so it does either only if the answer matters.
func (c *cleanup) examine(ctx context.Context, backend string, groups []StoredGroup, img *metadata.Image, unborn consensus.GroupID) verdict {
	judge := func(g StoredGroup, e evidence) verdict {
		e.labels = g.Labels
		e.starting = true
		e.unborn = g.ID >= unborn
		fate, reason := fateOf(g.ID, e, img)
		return verdict{g, fate, reason}
	}
	judgeAll := func(e evidence) (verdicts []verdict) {
		for _, g := range groups {
			verdicts = append(verdicts, judge(g, e))
		}
		return verdicts
	}
	verdicts := judgeAll(evidence{})
	if v, ok := find(verdicts, setAside); ok {
		return v
	}
	if _, ok := find(verdicts, copyAside, inspect); ok && c.node.OnStore(ctx, backend) {
		verdicts = judgeAll(evidence{onStore: true})
	}
	if v, ok := find(verdicts, copyAside); ok {
		return v
	}
	for _, v := range verdicts {
		if v.fate == inspect {
			v = judge(v.StoredGroup, evidence{stranded: v.findUnlabeled(c.node.Salvager(backend), img)})
		}
		if v.fate == copyAside {
			return v
		}
	}
	return verdict{fate: keep}
}

// beforeLaunch makes the copy that preserve has demanded, if it is still due. After an error the backend must not run.
func (c *cleanup) beforeLaunch(backend string) error {
	if !c.ledger.owesCopy(backend) {
		return nil
	}
	if err := c.copyAside(backend); err != nil {
		return fmt.Errorf("set aside a copy of the logs of %s before it starts: %w", backend, err)
	}
	return nil
}

// needsCopy reports whether a running member has to leave its log and its labels as they are.
func (c *cleanup) needsCopy(id logID, backend Backend) bool {
	e := c.ledger.of(id).evidence
	e.onStore = onStore(backend)
	return e.needsCopy()
}

// beforeTrim reports whether a member may let the backend trim its log. If not, it has stopped the backend to set aside a
// copy, and the member has to ask again after the next launch.
//
// The copy waits until now because it interrupts all of the backend's loglets. One copy then covers any number of
// elections, and a loglet that never works again needs none.
func (c *cleanup) beforeTrim(ctx context.Context, p *process, backend Backend, g consensus.GroupID) (ok bool, err error) {
	id := logID{p.name, g}
	if !c.needsCopy(id, backend) {
		return true, nil
	}
	if c.ledger.copyPostponed(p.name, time.Now()) {
		return false, errNotYet
	}
	p.whileStopped(ctx, func() {
		if c.needsCopy(id, backend) { // another member may have asked for the same copy
			err = c.attemptCopy(id)
		}
	})
	return false, err
}

// attemptCopy makes the copy for beforeTrim, unless another member's attempt has just failed. The backend runs again even
// after an error, so that the partitions can leave a full disk.
func (c *cleanup) attemptCopy(id logID) error {
	if c.ledger.copyPostponed(id.backend, time.Now()) {
		return errNotYet
	}
	c.warnOfCopy(id.backend, id.group)
	if err := c.copyAside(id.backend); err != nil {
		c.ledger.postponeCopy(id.backend, time.Now())
		return fmt.Errorf("set aside a copy of the logs of %s: %w", id.backend, err)
	}
	return nil
}

func (c *cleanup) warnOfCopy(backend string, g consensus.GroupID) {
	c.log.Warn("setting aside a copy of a backend's logs for topics, because partitions have left them uncleanly", "backend", backend, "loglet", uint64(g))
}

// copyAside sets aside a copy of a stopped backend's directory.
func (c *cleanup) copyAside(backend string) error {
	if err := c.node.CopyAside(backend); err != nil {
		return err
	}
	c.ledger.noteCopied(backend)
	return nil
}

// tidy has a running backend remove the groups that are of no further use. Repeat it after an error.
func (c *cleanup) tidy(ctx context.Context, p *process, backend Backend) error {
	verdicts, err := c.judgeAll(p.name, onStore(backend))
	if err != nil {
		return err
	}
	var errs []error // the groups do not depend on each other
	for _, v := range verdicts {
		if !v.needsBackend() {
			continue
		}
		err := c.remove(ctx, p, backend, v)
		if err == nil && onStore(backend) {
			c.released()
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// remove carries out a verdict that needs the backend.
func (c *cleanup) remove(ctx context.Context, p *process, backend Backend, v verdict) error {
	if v.fate == evacuate {
		img := c.matched.Load()
		if err := c.evacuator.evacuate(ctx, p, backend, v.StoredGroup, img); err != nil {
			return err
		}
		v = c.judge(p.name, v.StoredGroup, true, img) // the evacuator has added to the evidence
	}
	switch v.fate {
	case destroy:
		return backend.DestroyGroup(ctx, v.ID)
	case retire:
		return backend.RetireGroup(ctx, v.ID)
	}
	return nil
}

// owesStore reports whether a backend without members has to run, because only it can release its groups in the store.
func (c *cleanup) owesStore(ctx context.Context, backend string) bool {
	verdicts, _ := c.judgeAll(backend, true) // clearAway reports an error
	return slices.ContainsFunc(verdicts, verdict.needsBackend) && c.node.OnStore(ctx, backend)
}

// clearAway takes the directory of a stopped backend out of use, once all its loglets have been removed. It leaves a
// store as it is, so it judges every log as this node's own.
func (c *cleanup) clearAway(backend string) error {
	verdicts, err := c.judgeAll(backend, false)
	if err != nil {
		return err
	}
	if _, exists := find(verdicts, keep, copyAside); exists {
		return nil
	}
	remove := c.node.Discard
	if v, ok := find(verdicts, setAside); ok {
		c.log.Warn("setting aside a backend's logs for topics, because partitions have left them uncleanly", "backend", backend, "loglet", uint64(v.ID), "reason", v.reason)
		remove = c.node.SetAside
	}
	if err := remove(backend); err != nil {
		return err
	}
	c.ledger.forgetBackend(backend)
	return nil
}
