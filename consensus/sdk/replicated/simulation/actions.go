package simulation

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
)

// action is what a step does.
type action uint8

const (
	wait action = iota

	// Each of these replaces the previous fault of the network.
	heal
	cut
	mute
	deafen
	hold
	holdInbound
	holdOutbound
	scramble

	delay
	release

	restart
	crash
	kill
	pause
	stall
	suspect
	favor

	propose
	read
	saveSnapshot
	transfer
	addMember
	dropMember
	actionCount
)

// separations describes the actions that separate some replicas from the others.
var separations = map[action]struct {
	outbound, inbound linkState
	words             string
}{
	cut:          {linkCut, linkCut, "cut %s off"},
	mute:         {linkCut, linkOpen, "lose the messages from %s"},
	deafen:       {linkOpen, linkCut, "lose the messages to %s"},
	hold:         {linkHolding, linkHolding, "hold back the messages from and to %s"},
	holdInbound:  {linkOpen, linkHolding, "hold back the messages to %s"},
	holdOutbound: {linkHolding, linkOpen, "hold back the messages from %s"},
}

// act performs an action, and returns what it did in words. It returns "" if there was nothing to do.
func (d *director) act(s step, on set) string {
	w := d.world
	switch {
	case s.action == wait || on == 0:
		return ""
	case s.action <= scramble:
		return d.reshape(s, on)
	case s.action == delay:
		return d.delay(on)
	case s.action == release:
		return d.delay(0)
	case s.action == favor:
		d.favored, d.favoredUntil = on, w.now+cueTimeouts*w.electionTimeout()
		return fmt.Sprintf("let only %s start the next election", on)
	case s.action < favor:
		return d.disturb(s, on)
	}
	return d.request(s, on)
}

// reshape replaces the network's fault.
func (d *director) reshape(s step, on set) string {
	var did []string
	n := &d.world.network
	if n.faulty {
		did = append(did, "heal the network")
	}
	switch how := separations[s.action]; {
	case s.action == scramble:
		did = append(did, d.scramble(s.choice))
	case s.action == heal || on == d.world.everyone:
		n.heal()
	default:
		n.separate(on, how.outbound, how.inbound)
		did = append(did, fmt.Sprintf(how.words, on))
	}
	return strings.Join(did, ", and ")
}

func (d *director) delay(senders set) string {
	var did []string
	n := &d.world.network
	if released := n.delayed &^ senders; released != 0 {
		did = append(did, fmt.Sprintf("release the messages from %s", released))
	}
	n.delay(senders)
	if senders != 0 {
		did = append(did, fmt.Sprintf("delay the messages from %s until they are released", senders))
	}
	return strings.Join(did, ", and ")
}

func (d *director) scramble(choice uint8) string {
	dice := newDice(uint32(choice), eventRelease, 0)
	var links [3][]string
	d.world.network.shape(func(from, to uint64) linkState {
		state := []linkState{linkOpen, linkOpen, linkOpen, linkCut, linkHolding}[dice.intN(5)]
		links[state] = append(links[state], fmt.Sprintf("%d→%d", from, to))
		return state
	})
	return fmt.Sprintf("cut the links [%s] and hold back [%s]", strings.Join(links[linkCut], " "), strings.Join(links[linkHolding], " "))
}

// disturb acts on processes and disks.
func (d *director) disturb(s step, on set) string {
	w, up := d.world, d.world.where((*replica).isUp)
	if s.action != suspect {
		on &= up
	}
	length := (3 * w.electionTimeout() * (time.Duration(s.choice) + 1) / 256).Round(time.Millisecond)
	for id := range on.all() {
		switch r := w.replicas[id]; s.action {
		case restart:
			r.crash(0)
		case crash:
			r.crash(length)
		case kill:
			r.crash(length)
			for peer := range (up &^ on).all() {
				w.network.send(packet{kind: packetGone, from: id, to: peer})
			}
		case pause:
			r.busyUntil = w.now + length
		case stall:
			r.store.stalledUntil = w.now + length
		case suspect:
			for peer := range (up &^ on).all() {
				w.replicas[peer].process.Gone(id)
				w.replicas[peer].wake()
			}
		}
	}
	switch {
	case on == 0:
		return ""
	case s.action == restart:
		return fmt.Sprintf("crash and restart %s", on)
	case s.action == suspect:
		return fmt.Sprintf("report %s to the others as gone", on)
	}
	verb := map[action]string{crash: "cut the power of", kill: "kill", pause: "pause", stall: "stall the disk of"}[s.action]
	return fmt.Sprintf("%s %s for %s", verb, on, length)
}

// request makes a host's call.
func (d *director) request(s step, on set) string {
	w := d.world
	switch ready := on & w.where((*replica).isReady); {
	case s.action == propose && ready != 0:
		n := 1 + int(s.choice)%4
		for id := range ready.all() {
			for range n {
				w.host.propose(w.replicas[id])
			}
		}
		return fmt.Sprintf("make %d proposal(s) to %s", n, ready)
	case s.action == read && ready != 0:
		for id := range ready.all() {
			w.host.read(w.replicas[id])
		}
		return fmt.Sprintf("ask %s to read", ready)
	case s.action == saveSnapshot:
		if on = w.where(func(r *replica) bool { return on.has(r.id) && w.host.saveSnapshot(r, 0) }); on != 0 {
			return fmt.Sprintf("save a snapshot on %s", on)
		}
	case !d.isSettled():
	case s.action == transfer && w.subject.offers(consensus.CapLeaderTransfer):
		voters, _ := d.members()
		if to := (on & voters &^ setOf(d.leader)).pick(s.choice); to != 0 {
			w.replicas[d.leader].process.HandOver(to.first())
			w.replicas[d.leader].wake()
			return fmt.Sprintf("ask replica %d to hand over to %s", d.leader, to)
		}
	case (s.action == addMember || s.action == dropMember) && w.subject.offers(consensus.CapLearners):
		return d.changeMembers(s, on)
	}
	return ""
}

func (d *director) changeMembers(s step, on set) string {
	w := d.world
	voters, all := d.members()
	op, verb, id := consensus.Remove, "remove", (on & all).pick(s.choice).first()
	switch {
	case s.action == dropMember && voters.has(id) && s.choice >= 128:
		op, verb = consensus.Demote, "demote"
	case s.action == dropMember:
	case all != voters:
		op, verb, id = consensus.Promote, "promote", (all &^ voters).pick(s.choice).first()
	case w.everyone.len() == maxID:
		return ""
	default:
		op, verb, id = consensus.AddLearner, "add the learner", uint64(w.everyone.len()+1)
		w.create(id, consensus.GroupSpec{ID: group, Mode: consensus.OpenJoin})
	}
	if id == 0 {
		return ""
	}
	w.replicas[d.leader].process.ChangeMembers(consensus.Change{Op: op, Member: member(id)})
	w.replicas[d.leader].wake()
	return fmt.Sprintf("ask replica %d to %s %d", d.leader, verb, id)
}
