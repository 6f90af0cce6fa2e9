package loglet

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/storage/minfreespace"
)

// A member cannot decline entries, and its backend takes space in large steps. A loglet therefore ends as soon as a member's
// disk is low, and in-sync replicas deal with the rest. Reports are too rare to stop a fast producer in time, so each also
// says how much more the leader may send.

// LowOnSpace is the trouble that keeps partitions from joining again. It is no failure of the backend.
const LowOnSpace = "its disk is low on space"

// minRoom lets markers and deletions through to a full member.
const minRoom = 64 << 10

// Space is what this broker knows about its own disk and those of its peers.
type Space struct {
	Gauge *minfreespace.Gauge
	Peers *minfreespace.Peers
}

// UseSpace keeps loglets from filling their members' disks. Call it before the first image.
func (s *Set) UseSpace(known Space) {
	s.space = &memberSpace{known, func() int { return len(s.state.Load().members) }}
}

// memberSpace shares the disk among a broker's members. A nil *memberSpace has no limit.
type memberSpace struct {
	Space
	members func() int
}

// report returns Progress.Space and Progress.Room. Half of the room is left to topics on in-sync replicas.
func (s *memberSpace) report() (level minfreespace.Level, room int64) {
	if s == nil {
		return minfreespace.Ample, 0
	}
	return s.Gauge.Level(), max(minRoom, s.Gauge.Room()/2/int64(max(1, s.members())))
}

// overdrawn reports whether the leader has applied more than a member had room for at its last report. The caller holds mu.
func (r *roster) overdrawn(p *peer) bool {
	return p != r.own && p.reported && p.Room > 0 && r.own.Bytes-p.Bytes > p.Room
}

// awaitsRoom reports whether appends have to wait for the next report of a member in sync.
func (r *roster) awaitsRoom() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.members, func(p *peer) bool { return p.inSync && r.overdrawn(p) })
}

// whyNoRoom returns why a member's disk ends the loglet, or "".
func (r *roster) whyNoRoom() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.members {
		switch {
		case p.reported && p.Space >= minfreespace.Low:
			return fmt.Sprintf("the disk of broker %d is low on space", p.Broker)
		case !p.inSync && r.overdrawn(p):
			return fmt.Sprintf("broker %d is further behind than its disk has room for", p.Broker)
		}
	}
	return ""
}

// awaitRoom makes appends wait for a member's disk, or ends that.
func (p *Pipeline) awaitRoom(wait bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.overdrawn = wait
	p.measure()
}
