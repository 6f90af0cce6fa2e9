#!/usr/bin/env python3
"""Raft as a consensus backend for Quorate, with pre-vote, leadership transfer and changes of members.

Read class Raft, which is the whole algorithm. Replica and serve only speak the format of
docs/plugins/lines.md. They share this file so that one checksum covers everything.
"""

import json
import random
import sys
import traceback
from collections.abc import Callable
from typing import Any, Literal

type Json = dict[str, Any]

NOBODY = 0


class Replica:
    """One replica of one log. Quorate keeps its entries, term and vote on disk, and carries its messages."""

    id: int
    election_ticks: int
    options: Json
    term: int
    vote: int
    last: int  # the index of the last entry
    durable: int  # the log is on disk up to here
    committed: int
    round: int  # grows with each tick and each read
    successor: int  # the voter to which a leader should hand over
    may_lead: bool
    voters: list[int]
    peers: list[int]  # all other members, including learners
    terms: list[list[int]]  # the first index and the term of each run of entries

    random: random.Random  # seeded, so that the simulator can repeat a run
    event: Json
    actions: list[Json]
    outdated: bool  # an action has changed the log, so the next event must wait for a new state

    def do(self, op: str, depth: int = 1, **fields: object) -> None:
        """Ask for an action. Its line number appears in reports."""
        self.actions.append({"op": op, "line": sys._getframe(depth).f_lineno, **fields})

    def set_term(self, term: int, vote: int) -> None:
        self.term, self.vote = term, vote
        self.do("set_term", 2, term=term, vote=vote)

    def lead(self) -> None:
        """Become the leader, which appends an empty entry."""
        self.outdated = True
        self.do("lead", 2)

    def append(self) -> None:
        """Store the entries of the message that is being received."""
        if self.event["entries"]:
            if self.event.get("extends") == self.last:
                self.last += self.event["entries"]
            else:
                self.outdated = True
            self.do("append", 2)

    def commit(self, index: int) -> None:
        if index > self.committed:
            self.committed = index
            self.do("commit", 2, index=index)

    def send(self, peer: int, kind: str, entries_from: int = 0, **fields: object) -> None:
        """Send a message, which may be lost. It takes as many entries as fit."""
        self.do("send", 2, peer=peer, body={"kind": kind, "term": self.term, **fields}, **{"from": entries_from})

    def term_at(self, index: int) -> int | None:
        """Return None if the entry is compacted or does not exist."""
        for first, term in reversed(self.terms):
            if first <= index <= self.last:
                return term
        return None

    def majority(self, value: Callable[[int], int]) -> int:
        """Return the highest value that a majority of the voters has reached."""
        return sorted(map(value, self.voters))[(len(self.voters) - 1) // 2] if self.voters else 0


class Follower:
    """A leader's view of one peer."""

    def __init__(self, next_index: int) -> None:
        self.next = next_index  # the first entry that was not sent
        self.match = 0  # it has the leader's log on disk up to here
        self.round = 0  # the last round that it has answered
        self.silent = 0  # ticks since its last answer
        self.attempt = 0  # counts mismatches, so that those of earlier messages can be ignored
        self.inflight: list[int] = []  # the last index of each message that is not acknowledged
        self.sent_round = self.sent_commit = -1  # as in the last message


class Raft(Replica):
    leader: int
    followers: dict[int, Follower]  # empty unless this replica leads
    quiet: int  # ticks since the leader was heard or a vote was given
    timeout: int  # the value of quiet at which to poll
    awaited: Literal["pledge", "vote"] | None  # the answer that a candidate collects
    supporters: set[int]
    matched = 0  # a follower's log equals the leader's up to here
    heard_round = 0
    acked = (-1, -1)  # the round and the index of the last acknowledgement
    confirmed = 0  # a majority has answered this leader's rounds up to here

    # Events.

    def start(self) -> None:
        self.follow(NOBODY)
        # A sole voter has nothing to wait for, and clients are waiting for the first voter of a new log.
        if self.voters[:1] == [self.id] and (len(self.voters) == 1 or self.term == 1):
            self.timeout = 0
            self.canvass("poll")

    def receive(self, peer: int, m: Json, entries: int) -> None:
        if m["term"] < self.term:
            self.send(peer, "outdated")
            return
        if m["term"] > self.term:
            self.enter(m["term"], NOBODY)
        match m["kind"]:
            case "replicate":
                self.accept(peer, m, entries)
            case "ack" | "mismatch" if peer in self.followers:
                self.answered(self.followers[peer], m)
            case "poll" if self.is_up_to_date(m) and not (self.leader and self.quiet < self.election_ticks):
                self.send(peer, "pledge")  # "I would vote for you": it changes no term, so it disturbs no leader
            case "nominate" if self.is_up_to_date(m) and self.vote in (NOBODY, peer):
                self.set_term(self.term, peer)
                self.follow(self.leader)
                self.send(peer, "vote")
            case "pledge" | "vote" if m["kind"] == self.awaited:
                self.supported_by(peer)
            case "take over" if self.may_lead:
                self.canvass("nominate")

    def tick(self) -> None:
        if self.leader == self.id:
            for peer, f in self.followers.items():
                f.silent += 1
                self.do("match", peer=peer, index=f.match)
            if not self.quorum(True, lambda f: f.silent <= self.election_ticks * 3 // 2):
                self.follow(NOBODY)  # a leader that is cut off steps down
            return
        self.quiet += 1
        if self.quiet >= self.timeout and self.may_lead:
            self.canvass("poll")
        elif self.quiet >= self.timeout:
            self.follow(NOBODY)

    def gone(self, peer: int) -> None:
        """Replace a dead leader early. The voters take turns, so that they do not split the vote."""
        if peer == self.leader:
            self.follow(NOBODY)
            self.timeout = 1 + 2 * sum(v < self.id for v in self.voters if v != peer)

    def sent(self, peer: int, last: int) -> None:
        if f := self.followers.get(peer):
            f.next = last + 1
            f.inflight.append(last)

    def advance(self) -> None:
        """Send what the last events, new proposals or a finished write have made due."""
        if self.leader == self.id:
            self.advance_leader()
        elif self.leader:
            self.acknowledge()

    # Elections.

    def enter(self, term: int, vote: int) -> None:
        self.set_term(term, vote)
        self.matched, self.heard_round, self.acked = 0, 0, (-1, -1)
        self.follow(NOBODY)

    def follow(self, leader: int) -> None:
        """End any campaign or leadership, and restart the election timer."""
        self.do("follow", peer=leader)
        self.leader, self.awaited, self.followers = leader, None, {}
        self.quiet = 0
        self.timeout = self.election_ticks + self.random.randrange(self.election_ticks)

    def position(self) -> list[int]:
        return [self.term_at(self.last) or 0, self.last]

    def is_up_to_date(self, candidate: Json) -> bool:
        """Report whether a candidate has every entry that this replica may have helped to commit."""
        return list(candidate["position"]) >= self.position()

    def canvass(self, kind: Literal["poll", "nominate"]) -> None:
        if kind == "nominate":
            self.enter(self.term + 1, self.id)
        self.do("campaign")
        self.leader, self.supporters = NOBODY, set()
        self.awaited = "vote" if kind == "nominate" else "pledge"
        for peer in self.voters:
            if peer != self.id:
                self.send(peer, kind, position=self.position())
        self.supported_by(self.id)

    def supported_by(self, peer: int) -> None:
        self.supporters.add(peer)
        if not self.majority(lambda voter: voter in self.supporters):
            return
        if self.awaited == "pledge":
            self.canvass("nominate")
        else:
            self.lead()
            self.leader, self.awaited, self.quiet = self.id, None, 0

    # Following.

    def accept(self, leader: int, m: Json, entries: int) -> None:
        if leader != self.leader:
            self.follow(leader)
        self.quiet = 0
        self.heard_round = max(self.heard_round, m["round"])
        index, term = m["after"]
        # Committed entries equal the leader's, even if they have been compacted.
        if index > self.committed and self.term_at(index) != term:
            retry = self.last if index > self.last else self.committed
            self.send(leader, "mismatch", index=retry, attempt=m["attempt"])
            return
        self.append()
        self.matched = max(self.matched, index + entries)
        self.commit(min(m["commit"], self.matched))

    def acknowledge(self) -> None:
        """Answer a round at once, but answer for entries only when they are on disk."""
        index = min(max(self.matched, self.committed), self.durable)
        if self.acked != (self.heard_round, index):
            self.acked = (self.heard_round, index)
            self.send(self.leader, "ack", round=self.heard_round, index=index)

    # Leading.

    def quorum(self, own: int, of: Callable[[Follower], int]) -> int:
        return self.majority(lambda voter: own if voter == self.id else of(self.followers.get(voter) or Follower(0)))

    def advance_leader(self) -> None:
        self.followers = {peer: self.followers.get(peer) or Follower(self.last) for peer in self.peers}
        # Only an entry of this term is committed by counting. Earlier ones could still be replaced, and follow with it.
        stored = self.quorum(self.durable, lambda f: f.match)
        if self.term_at(stored) == self.term:
            self.commit(stored)
        if self.confirmed < self.round:
            self.confirmed = self.quorum(self.round, lambda f: f.round)
            self.do("confirm", round=self.confirmed)
        for peer, f in self.followers.items():
            self.replicate(peer, f)
            if peer == self.successor and f.match == self.last:
                self.send(peer, "take over")
        if not self.may_lead:
            self.follow(NOBODY)

    def replicate(self, peer: int, f: Follower) -> None:
        """Send the entries that fit the window, or else news of the round and the commit index."""
        after = [f.next - 1, self.term_at(f.next - 1)]
        more = f.next <= self.last and len(f.inflight) < self.options["window"]
        if after[1] is None:
            after, more = [0, 0], False  # until the snapshot arrives, heartbeats name index 0, which every log has
            if f.silent < self.election_ticks:
                self.do("send_snapshot", peer=peer)
        # While entries are on their way, a new commit index waits for their acknowledgement or for the next message.
        commit_is_due = f.sent_commit != self.committed and not f.inflight
        if more or commit_is_due or f.sent_round != self.round:
            f.sent_round, f.sent_commit = self.round, self.committed
            first = f.next if more else 0
            self.send(peer, "replicate", first, after=after, commit=self.committed, round=self.round, attempt=f.attempt)

    def answered(self, f: Follower, m: Json) -> None:
        """Lost entries need no timer, because the next heartbeat does not match either."""
        if m["kind"] == "ack":
            f.silent, f.round, f.match = 0, max(f.round, m["round"]), max(f.match, m["index"])
            f.inflight = [last for last in f.inflight if last > f.match]
        elif m["attempt"] == f.attempt:
            f.attempt, f.next, f.inflight = f.attempt + 1, m["index"] + 1, []
        f.next = max(f.next, f.match + 1)


HELLO: Json = {
    "format": 1,
    "kind": "algorithm",
    "name": "py-raft",
    "version": "0.1.0",
    "peer_protocol": 1,
    "capabilities": ["pre_vote", "check_quorum", "learners", "leader_transfer"],
    "options": [
        {
            "name": "window",
            "type": "integer",
            "default": 8,
            "min": 1,
            "max": 64,
            "description": "how many messages with entries may wait for one follower's disk",
        },
    ],
}


def step(r: Raft, request: Json) -> list[list[Json]]:
    """Return the actions for each event, as far as the request's state holds."""
    for name, value in request["state"].items():
        setattr(r, name, value)
    r.outdated = False
    done = []
    for e in request["events"]:
        r.event, r.actions = e, []
        match e["event"]:
            case "advance":
                r.advance()
            case "receive":
                r.receive(e["peer"], e["body"], e["entries"])
            case "sent":
                r.sent(e["peer"], e["last"])
            case "tick":
                r.tick()
            case "gone":
                r.gone(e["peer"])
            case "start":
                r.id, r.election_ticks, r.options = e["id"], e["election_ticks"], e["options"]
                r.random = random.Random(e["seed"])
                r.start()
        done.append(r.actions)
        if r.outdated:
            break
    return done


def serve() -> None:
    out, sys.stdout = sys.stdout, sys.stderr  # print() goes to the node's log
    encode = json.JSONEncoder(separators=(",", ":"), check_circular=False).encode
    logs: dict[int, Raft] = {}
    for line in sys.stdin:
        request = json.loads(line)
        for log in request.get("stopped", ()):
            logs.pop(log, None)
        try:
            if request["request"] == "hello":
                answer = encode({"n": request["n"], **HELLO})
            else:
                if request["log"] not in logs:
                    logs[request["log"]] = Raft()
                answer = encode({"n": request["n"], "do": step(logs[request["log"]], request)})
        except Exception:
            answer = encode({"n": request["n"], "error": traceback.format_exc()})
        out.write(answer + "\n")
        out.flush()


if __name__ == "__main__":
    serve()
