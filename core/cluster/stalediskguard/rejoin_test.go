package stalediskguard

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/membership"
)

const resumes, rejoins = "runs replica 1 of f-1", "admitted, sets logs aside, runs replica 4 of f-1"

// Logs are set aside only if the replica is unusable, no original may exist, and the cluster has admitted a new replica.
func TestWhenEnterSetsLogsAside(t *testing.T) {
	var (
		olderCopy  = func(r *rig) { r.stored.History = dirStateAfter(1, false).History }
		olderLog   = func(r *rig) { r.local.LogPosition = fixedPosition(19) }
		unreadable = func(r *rig) { r.local.Fault = ErrLogUnreadable }
		noFile     = func(r *rig) { r.stored = state{} }
		emptyDisk  = func(r *rig) { r.stored, r.local = state{}, Local{} }
		brokenDisk = func(r *rig) { r.diskErr = errors.New("input/output error") }
		join       = func(r *rig) { r.cfg.Join = true }
		takeOver   = func(r *rig) { r.cfg.TakeOver = true }
		noLeader   = func(r *rig) { r.leader = -1 }
		soleVoter  = func(r *rig) {
			r.stored.Members, r.cfg.Peers, r.peers = threeVoters[:1], map[int32]string{1: "one:1"}, nil
		}
		midJoin      = func(r *rig) { r.local.Joining, r.stored.Position = true, position{} }
		observerRole = func(r *rig) { r.cfg.Role = membership.Observer }
		isObserver   = func(r *rig) { r.local.Observer = true }
		moved        = func(r *rig) { r.cfg.Bind, r.cfg.Advertise, r.cfg.Peers[1] = "new:1", "new:1", "new:1" }
		wildcardBind = func(r *rig) { r.cfg.Bind = ":1" }
		unreachable  = func(r *rig) {
			r.cfg.ListenEarly = func(context.Context, interbroker.Calls) (EarlyListener, error) { return nil, nil }
		}
		original = func(r *rig) {
			h := helloOf(1)
			h.Address, h.Running = "one:1", true
			r.peers[h.Address] = &h
		}
		shorterLog = func(r *rig) {
			r.peers["two:1"].Lead = position{Term: 3, Index: 15}
			delete(r.peers, "three:1") // its answer alone would let an observer start
		}
		recovered = func(r *rig) { r.peers["two:1"].Incarnation, r.peers["three:1"].Incarnation = "ab", "ab" }
		founder   = func(r *rig) {
			r.stored, r.local = state{Node: 1, Directory: uuid.UUID{1}}, Local{}
			for _, peer := range r.peers {
				peer.Seen, peer.FounderDirs = dirState{}, founderDirs{1: {1}}
			}
		}
		emptyPeer = func(r *rig) {
			r.local.Incarnation = "f-1"
			r.peers["two:1"] = &hello{Cluster: "test", Node: 2, Founders: []int32{1, 2, 3}}
		}
		founded   = func(err error) func(*rig) { return func(r *rig) { r.cfg.Founded = func() error { return err } } }
		thirdDown = func(r *rig) { delete(r.peers, "three:1") }
		noAddress = func(r *rig) { r.stored.Address = "" }
		late      = func(addresses ...string) func(*rig) { return func(r *rig) { r.late = addresses } }
		newMember = func(r *rig) { // only node 5 knows of a leader
			five := helloOf(5)
			five.Address, five.Led = "five:1", true
			r.peers["five:1"], r.peers["two:1"].Led = &five, false
			r.peers["two:1"].Members = members{{Node: 5, Replica: 5, Address: five.Address}}
		}
	)
	type given []func(*rig)
	for name, tt := range map[string]struct {
		given given
		want  string
	}{
		"a restart":                    {nil, resumes},
		"the first node to start":      {given{func(r *rig) { r.peers = nil }}, resumes},
		"a move":                       {given{moved}, resumes},
		"an interrupted join":          {given{midJoin}, resumes},
		"a switch to another backend":  {given{olderLog, func(r *rig) { r.local.Backend = "other" }}, resumes},
		"an observer of new members":   {given{isObserver, newMember, thirdDown}, resumes},
		"an observer after a recovery": {given{isObserver, recovered}, "runs replica 1 of ab"},

		"an older copy":                  {given{olderCopy}, rejoins},
		"an older log":                   {given{olderLog}, rejoins},
		"an unreadable log":              {given{unreadable}, rejoins},
		"a lost identity file":           {given{noFile}, rejoins},
		"a change of role during a join": {given{midJoin, observerRole}, rejoins},
		"logs that cannot be set aside":  {given{olderCopy, brokenDisk}, "admitted, sets logs aside, fails"},

		"an older copy without a leader":        {given{olderCopy, noLeader}, "waits"},
		"an unreadable log, with no known peer": {given{unreadable, soleVoter, noFile}, "refused"},
		"the sole voter's unreadable log":       {given{unreadable, soleVoter}, "refused"},
		"a cluster that has lost entries":       {given{shorterLog}, "refused"},
		"an observer of such a cluster":         {given{isObserver, shorterLog}, "refused"},
		"a recovery without this node":          {given{recovered}, "refused"},
		"another node's directory":              {given{func(r *rig) { r.stored.Node = 2 }}, "refused"},
		"no incarnation in meta.properties":     {given{func(r *rig) { r.local.Incarnation = "" }}, "refused"},

		"a moved node that finds no peer":    {given{moved, func(r *rig) { r.peers = nil }}, "waits"},
		"a moved node without members":       {given{moved, func(r *rig) { r.peers, r.stored.Members = nil, nil }}, resumes},
		"an older copy at a new address":     {given{olderCopy, moved}, "refused"},
		"the same with --take-over":          {given{olderCopy, moved, takeOver}, rejoins},
		"--take-over of a running original":  {given{olderCopy, moved, takeOver, original}, "refused"},
		"an original that only a peer sees":  {given{moved, func(r *rig) { r.peers["two:1"].SeenLiveAt = "one:1" }}, "refused"},
		"an original that is just starting":  {given{moved, original, late("one:1")}, "refused"},
		"an observer's original, found late": {given{isObserver, noAddress, moved, original, late("two:1", "three:1")}, "refused"},
		"a clone of a running machine":       {given{wildcardBind, original}, "refused"},
		"a clone of a restarting machine":    {given{olderCopy, wildcardBind, unreachable}, "waits"},
		"an older copy that reaches itself":  {given{olderCopy, wildcardBind}, rejoins},

		"an empty disk":                        {given{emptyDisk}, "refused"},
		"an empty disk with cluster/join":      {given{emptyDisk, join}, rejoins},
		"an observer among the founders":       {given{emptyDisk, observerRole}, "refused"},
		"a founder in the bootstrap record":    {given{founder}, "founds, " + resumes},
		"a founder with a broken disk":         {given{founder, brokenDisk}, "founds, fails"},
		"a founder with another directory":     {given{founder, func(r *rig) { r.stored.FounderDirs = founderDirs{1: {9}} }}, "refused"},
		"empty founders":                       {given{emptyDisk, emptyPeer, thirdDown}, "founds, " + resumes},
		"an absent founder may have a cluster": {given{emptyDisk, emptyPeer, thirdDown, founded(nil)}, "waits"},
		"a late founder has a cluster":         {given{emptyDisk, emptyPeer, late("three:1")}, "refused"},
		"a forbidden founding":                 {given{soleVoter, emptyDisk, founded(errors.New("it has run before"))}, "waits"},
		"a sole founder":                       {given{soleVoter, emptyDisk, func(r *rig) { r.local.Incarnation = "f-1" }}, "founds, " + resumes},
	} {
		withRig(t, name, func(r *rig) {
			for _, change := range tt.given {
				change(r)
			}
			if got := r.enter(); got != tt.want {
				r.t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// A peer that remembered an id which a crash then lost would retire the replica.
func TestNewDirectoryIDIsSavedBeforePeersSeeIt(t *testing.T) {
	withRig(t, "the first start after an upgrade", func(r *rig) {
		r.stored, r.peers = state{}, nil
		r.cfg.ListenEarly = func(context.Context, interbroker.Calls) (EarlyListener, error) {
			_, err := readState(r.cfg.FS, "/data/"+fileName)
			return nil, err
		}
		if got := r.enter(); got != resumes {
			r.t.Errorf("got %q, want %q", got, resumes)
		}
	})
}

func TestUnreadableLogWaitsForALeaderFirst(t *testing.T) {
	withRig(t, "no leader", func(r *rig) {
		r.local.Fault, r.leader = ErrLogUnreadable, -1
		if got := r.enter(); got != "starts again" || time.Since(r.begun) <= r.cfg.waits().rejoin {
			r.t.Errorf("got %q after %v, want another start after %v", got, time.Since(r.begun), r.cfg.waits().rejoin)
		}
	})
}
