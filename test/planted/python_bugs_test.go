//go:build integration

package planted

import (
	"fmt"
	"os"
)

const (
	pythonRaft = "../../plugins/examples/lines/raft.py"

	pyUpToDate  = `return list(candidate["position"]) >= self.position()`
	pyMayVote   = `case "nominate" if self.is_up_to_date(m) and self.vote in (NOBODY, peer):`
	pyOldTerm   = `if m["term"] < self.term:`
	pyMatches   = "self.term_at(index) != term:"
	pyAckIndex  = "min(max(self.matched, self.committed), self.durable)"
	pyNewTerm   = "self.matched, self.heard_round, self.acked = 0, 0,"
	pyStored    = "self.quorum(self.durable, lambda f: f.match)"
	pyConfirmed = "self.quorum(self.round, lambda f: f.round)"
	pyFollowers = "self.followers = {peer:"
)

// pyMedian returns an expression for what a majority of a list's values has reached.
func pyMedian(values string) string {
	return `__import__("statistics").median_low(` + values + ")"
}

// pyMatchOf returns an expression for the list of what each of some replicas has on disk.
func pyMatchOf(ids string) string {
	return "[self.durable if v == self.id else self.followers.get(v, Follower(0)).match for v in " + ids + "]"
}

// pythonEdits plants each of Bugs in raft.py.
var pythonEdits = map[string][]string{
	// Elections.
	"longest-log-wins":               {pyUpToDate, `return candidate["position"][1] >= self.last`},
	"only-last-term-compared":        {pyUpToDate, `return candidate["position"][0] >= self.position()[0]`},
	"log-may-be-one-entry-short":     {pyUpToDate, `return [candidate["position"][0], candidate["position"][1] + 1] >= self.position()`},
	"newer-or-longer-log-wins":       {pyUpToDate, `return candidate["position"][0] > self.position()[0] or candidate["position"][1] >= self.last`},
	"log-compared-with-commit-index": {pyUpToDate, `return candidate["position"] >= [self.term_at(self.committed) or 0, self.committed]`},
	"log-compared-only-in-pre-vote":  {pyMayVote, `case "nominate" if self.vote in (NOBODY, peer):`},
	"current-term-as-last-term":      {"position=self.position()", "position=[self.term, self.last]"},
	"votes-twice":                    {pyMayVote, `case "nominate" if self.is_up_to_date(m):`},
	"vote-lost-in-restart":           {"def start(self) -> None:", "def start(self) -> None:\n        self.set_term(self.term, NOBODY)"},
	"vote-lost-on-following":         {"self.follow(leader)", "self.follow(leader); self.set_term(self.term, NOBODY)"},
	"own-vote-not-stored":            {"self.enter(self.term + 1, self.id)", "self.enter(self.term + 1, NOBODY)"},
	"pre-vote-counts-as-vote": {
		"self.leader, self.supporters = NOBODY, set()", "self.leader, self.supporters = NOBODY, pledges",
		`if kind == "nominate":`, `pledges = self.supporters if kind == "nominate" and self.awaited == "pledge" else set()
        if kind == "nominate":`,
	},
	"old-vote-counts":  {pyOldTerm, `if m["term"] < self.term and m["kind"] != "vote":`},
	"half-is-a-quorum": {"not self.majority(lambda voter: voter in self.supporters)", "2 * len(self.supporters) < len(self.voters)"},
	"successor-skips-election": {
		"if self.may_lead:\n                self.canvass(\"nominate\")",
		"if self.may_lead:\n                self.enter(self.term + 1, self.id); self.lead(); self.leader = self.id",
	},

	// Replication.
	"old-term-committed-by-counting": {"if self.term_at(stored) == self.term:", "if self.term_at(stored) is not None:"},
	"previous-term-not-checked":      {pyMatches, "self.term_at(index) is None:"},
	"heartbeat-not-checked":          {pyMatches, "self.term_at(index) != term and (entries or self.term_at(index) is None):"},
	// After an append that has made the state outdated, the log ends at matched.
	"follower-commits-its-own-tail":      {`min(m["commit"], self.matched)`, `min(m["commit"], self.matched if self.outdated else self.last)`},
	"follower-acknowledges-its-own-tail": {pyAckIndex, "self.durable"},
	"follower-acknowledges-before-sync":  {pyAckIndex, "max(self.matched, self.committed)"},
	"leader-counts-itself-before-sync":   {"self.quorum(self.durable,", "self.quorum(self.last,"},
	"match-survives-new-leader":          {pyNewTerm, "self.heard_round, self.acked = 0,"},
	"match-survives-reelection": {pyFollowers, `former = vars(self).setdefault("former", {})
        for peer in self.peers:
            if peer not in self.followers:
                self.followers[peer] = Follower(self.last)
                self.followers[peer].match = min(former[peer].match, self.last) if peer in former else 0
        former.update(self.followers)
        ` + pyFollowers},
	"old-leader-is-obeyed":       {pyOldTerm, `if m["term"] < self.term and m["kind"] != "replicate":`},
	"old-acknowledgement-counts": {pyOldTerm, `if m["term"] < self.term and m["kind"] != "ack":`},
	"refusal-counts-as-match":    {`m["index"] + 1, []`, `m["index"] + 1, []; f.match = m["index"]`},

	// Reads.
	"read-without-quorum":             {pyConfirmed, "self.round"},
	"read-confirmed-by-earlier-round": {pyConfirmed, "min(" + pyConfirmed + " + 1, self.round)"},
	"read-under-a-lease-of-ticks": {
		pyConfirmed, "self.round if self.quorum(True, lambda f: f.round > 0 and f.silent < self.election_ticks // 2) else " + pyConfirmed,
	},
	"round-survives-new-leader": {pyNewTerm, "self.matched, self.acked = 0,"},

	// Members.
	"learners-count-for-commit":    {pyStored, pyMedian(pyMatchOf("[self.id, *self.peers]"))},
	"learners-count-for-reads":     {pyConfirmed, pyMedian("[self.round, *(f.round for f in self.followers.values())]")},
	"removed-leader-counts-itself": {pyStored, pyMedian(pyMatchOf("{self.id, *self.voters}"))},
	"leader-keeps-its-first-voters": {
		"self.lead()", "self.lead(); self.first_voters = self.voters",
		pyStored, pyMedian(pyMatchOf("self.first_voters")),
	},
}

// inPython returns the Python Raft with the bug.
func (b Bug) inPython() (string, error) {
	edits, found := pythonEdits[b.Name]
	if !found {
		return "", fmt.Errorf("%s: pythonEdits lacks this bug", b.Name)
	}
	source, err := os.ReadFile(pythonRaft)
	if err != nil {
		return "", err
	}
	return Bug{Name: b.Name, edits: edits}.plant(string(source))
}
