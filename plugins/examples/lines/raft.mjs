#!/usr/bin/env node
// Raft for Quorate in JavaScript, on the format that docs/plugins/lines.md defines. It has one batch of entries in
// flight for each follower, which is simple but slow over a long distance.
import { createInterface } from "node:readline";

/**
 * @typedef {object} State
 * @property {number} term
 * @property {number} vote
 * @property {number} last
 * @property {number} durable
 * @property {number} committed
 * @property {number} round
 * @property {boolean} may_lead
 * @property {number[]} voters
 * @property {number[]} peers
 * @property {[first: number, term: number][]} terms
 *
 * @typedef {{kind: "ask", term: number, trial: boolean, last: number, lastTerm: number}} Ask
 * @typedef {{kind: "grant", term: number, trial: boolean}} Grant
 * @typedef {{kind: "append", term: number, prev: number, prevTerm: number, commit: number, round: number}} Append
 * @typedef {{kind: "ack" | "refuse", term: number, index: number, round: number}} Reply
 * @typedef {Ask | Grant | Append | Reply} Message
 *
 * @typedef {{event: "start", id: number, election_ticks: number, seed: number}
 *   | {event: "receive", peer: number, body: Message, entries: number}
 *   | {event: "sent", peer: number, last: number}
 *   | {event: "gone", peer: number}
 *   | {event: "tick" | "advance"}} Event
 * @typedef {{op: string} & Record<string, unknown>} Action
 * @typedef {{n: number, request: "hello"}
 *   | {n: number, request: "step", log: number, state: State, events: Event[], stopped?: number[]}} Request
 */

/** What a leader knows of a peer. */
class Progress {
  match = 0;
  round = 0; // the newest that it has answered
  silence = 0; // in ticks
  busy = false; // entries are on their way
  toldRound = 0;
  toldCommit = 0;

  /** @param {number} next the first entry to send */
  constructor(next) {
    this.next = next;
  }
}

class Replica {
  id = 0;
  electionTicks = 0;
  seed = 0;
  /** @type {"follower" | "trial" | "candidate" | "leader"} A trial is a pre-vote, which changes no term. */
  role = "follower";
  leader = 0;
  elapsed = 0;
  timeout = 0;
  /** @type {Set<number>} */
  votes = new Set();
  /** @type {Map<number, Progress>} */
  progress = new Map();
  /** @type {Action[]} */
  actions = [];
  /** A follower's log equals its leader's up to verified. It has told the leader of acked. */
  fromLeader = { verified: 0, acked: 0, round: 0, due: false };

  /** @param {State} state */
  constructor(state) {
    this.state = state;
  }

  /**
   * Returns the actions for each event, up to the first one that changes the log.
   * @param {Event[]} events
   */
  step(events) {
    const answers = [];
    for (const event of events) {
      this.actions = [];
      this.handle(event);
      answers.push(this.actions);
      if (this.actions.some(({ op }) => op === "lead" || op === "append")) break;
    }
    return answers;
  }

  /** @param {Event} event */
  handle(event) {
    switch (event.event) {
      case "start":
        this.id = event.id;
        this.electionTicks = event.election_ticks;
        this.seed = event.seed % 2 ** 32;
        this.resetTimer();
        if (this.state.term === 1 && this.state.voters[0] === this.id) this.timeout = 1;
        break;
      case "receive":
        this.receive(event.peer, event.body, event.entries);
        break;
      case "sent": {
        const progress = this.progress.get(event.peer);
        if (progress) progress.next = event.last + 1;
        break;
      }
      case "gone":
        if (event.peer === this.leader) this.follow(0);
        break;
      case "tick":
        this.tick();
        break;
      case "advance":
        if (this.role === "leader") this.replicate();
        else this.acknowledge();
    }
  }

  tick() {
    this.elapsed++;
    if (this.role !== "leader") {
      if (this.elapsed >= this.timeout && this.state.may_lead) this.campaign(true);
      return;
    }
    for (const [peer, progress] of this.progress) {
      progress.silence++;
      this.actions.push({ op: "match", peer, index: progress.match });
    }
    const isHeard = (/** @type {Progress} */ p) => Number(p.silence <= this.electionTicks);
    if (!this.majority(1, isHeard)) this.follow(0);
  }

  /** @param {boolean} trial */
  campaign(trial) {
    if (!trial) this.setTerm(this.state.term + 1, this.id);
    this.actions.push({ op: "campaign" });
    this.role = trial ? "trial" : "candidate";
    this.leader = 0;
    this.votes.clear();
    this.resetTimer();
    const { term, last, voters } = this.state;
    for (const peer of voters.filter((voter) => voter !== this.id)) {
      this.send(peer, { kind: "ask", term, trial, last, lastTerm: this.termAt(last) });
    }
    this.count(this.id);
  }

  /** @param {number} voter */
  count(voter) {
    this.votes.add(voter);
    const { voters, may_lead: mayLead } = this.state;
    const granted = voters.filter((id) => this.votes.has(id));
    if (!mayLead || granted.length <= voters.length / 2) return;
    if (this.role === "trial") {
      this.campaign(false);
      return;
    }
    this.role = "leader";
    this.leader = this.id;
    this.actions.push({ op: "lead" });
  }

  /**
   * @param {number} peer
   * @param {Message} message
   * @param {number} entries
   */
  receive(peer, message, entries) {
    const hasLeader = this.role === "leader" || (this.leader !== 0 && this.elapsed < this.electionTicks);
    if (message.kind === "ask" && message.trial && hasLeader) return;
    if (message.term > this.state.term) {
      this.setTerm(message.term, 0);
    }
    if (message.term < this.state.term) {
      const wantsAnswer = message.kind === "ask" || message.kind === "append";
      if (wantsAnswer) this.send(peer, { kind: "refuse", term: this.state.term, index: this.state.last, round: 0 });
      return;
    }
    switch (message.kind) {
      case "ask":
        this.vote(peer, message);
        break;
      case "grant":
        if (this.role === (message.trial ? "trial" : "candidate")) this.count(peer);
        break;
      case "append":
        this.append(peer, message, entries);
        break;
      default:
        this.record(peer, message);
    }
  }

  /**
   * @param {number} peer
   * @param {Ask} ask
   */
  vote(peer, ask) {
    const { term, vote, last } = this.state;
    const isBehind = (ask.lastTerm - this.termAt(last) || ask.last - last) < 0;
    if (isBehind) return;
    if (!ask.trial) {
      if (vote !== 0 && vote !== peer) return;
      this.setTerm(term, peer);
      this.resetTimer();
    }
    this.send(peer, { kind: "grant", term, trial: ask.trial });
  }

  /**
   * @param {number} peer
   * @param {Append} append
   * @param {number} entries
   */
  append(peer, { prev, prevTerm, commit, round }, entries) {
    if (this.leader !== peer) this.follow(peer);
    this.elapsed = 0;
    const { term, last, committed } = this.state;
    const fits = prev <= committed || (prev <= last && this.termAt(prev) === prevTerm);
    if (!fits) {
      this.send(peer, { kind: "refuse", term, index: prev > last ? last : committed, round });
      return;
    }
    if (entries > 0) this.actions.push({ op: "append" });
    this.fromLeader.verified = Math.max(this.fromLeader.verified, prev + entries);
    this.fromLeader.round = round;
    this.fromLeader.due = true;
    this.commit(Math.min(commit, this.fromLeader.verified));
  }

  acknowledge() {
    const { verified, acked, round, due } = this.fromLeader;
    const index = Math.min(verified, this.state.durable);
    const hasNews = due || index > acked;
    if (this.leader === 0 || !hasNews) return;
    this.send(this.leader, { kind: "ack", term: this.state.term, index, round });
    this.fromLeader.acked = index;
    this.fromLeader.due = false;
  }

  /**
   * @param {number} peer
   * @param {Reply} reply
   */
  record(peer, { kind, index, round }) {
    const progress = this.progress.get(peer);
    if (!progress) return;
    progress.silence = 0;
    progress.round = Math.max(progress.round, round);
    if (kind === "ack") {
      progress.match = Math.max(progress.match, index);
      progress.next = Math.max(progress.next, index + 1);
      if (progress.next === progress.match + 1) progress.busy = false;
    } else if (index + 1 < progress.next) {
      progress.next = Math.max(progress.match, index) + 1;
      progress.busy = false;
    }
  }

  replicate() {
    const { state } = this;
    if (!state.may_lead) {
      this.follow(0);
      return;
    }
    this.progress = new Map(state.peers.map((peer) => [peer, this.progress.get(peer) ?? new Progress(state.last)]));
    const stored = this.majority(state.durable, (p) => p.match);
    if (this.termAt(stored) === state.term) this.commit(stored);
    this.actions.push({ op: "confirm", round: this.majority(state.round, (p) => p.round) });
    for (const [peer, progress] of this.progress) this.update(peer, progress);
  }

  /**
   * Sends a peer what is new to it: entries, a round or the commit index.
   * @param {number} peer
   * @param {Progress} progress
   */
  update(peer, progress) {
    const { term, last, committed, round, terms } = this.state;
    const compacted = terms[0][0];
    const needsSnapshot = progress.next <= compacted;
    const attach = !needsSnapshot && !progress.busy && progress.next <= last;
    if (!attach && progress.toldRound === round && progress.toldCommit === committed) return;
    if (needsSnapshot) this.actions.push({ op: "send_snapshot", peer });
    const prev = Math.max(progress.next - 1, compacted);
    const prevTerm = this.termAt(prev);
    this.send(peer, { kind: "append", term, prev, prevTerm, commit: committed, round }, attach ? progress.next : 0);
    progress.busy ||= attach;
    progress.toldRound = round;
    progress.toldCommit = committed;
  }

  /**
   * Returns the highest value that a majority of the voters has reached.
   * @param {number} own
   * @param {(progress: Progress) => number} of
   */
  majority(own, of) {
    const { voters } = this.state;
    const values = voters.map((id) => (id === this.id ? own : of(this.progress.get(id) ?? new Progress(0))));
    return values.toSorted((a, b) => b - a)[Math.floor(voters.length / 2)];
  }

  /** @param {number} index */
  termAt(index) {
    return this.state.terms.findLast(([first]) => first <= index)?.[1] ?? 0;
  }

  /**
   * @param {number} term
   * @param {number} vote
   */
  setTerm(term, vote) {
    this.actions.push({ op: "set_term", term, vote });
    if (term > this.state.term) {
      this.follow(0);
      this.fromLeader = { verified: 0, acked: 0, round: 0, due: false };
    }
    this.state.term = term;
    this.state.vote = vote;
  }

  /** @param {number} peer */
  follow(peer) {
    this.actions.push({ op: "follow", peer });
    if (this.role !== "follower") this.resetTimer();
    this.role = "follower";
    this.leader = peer;
    this.progress.clear();
  }

  /** @param {number} index */
  commit(index) {
    if (index <= this.state.committed) return;
    this.actions.push({ op: "commit", index });
    this.state.committed = index;
  }

  /**
   * @param {number} peer
   * @param {Message} body
   */
  send(peer, body, from = 0) {
    this.actions.push({ op: "send", peer, body, from });
  }

  /** Math.random takes no seed, so a linear congruential generator keeps the simulator's runs repeatable. */
  resetTimer() {
    this.seed = (Math.imul(this.seed, 1664525) + 1013904223) >>> 0;
    this.elapsed = 0;
    this.timeout = this.electionTicks + Math.floor((this.seed / 2 ** 32) * this.electionTicks);
  }
}

/** @type {Map<number, Replica>} */
const replicas = new Map();

/** @param {Request} request */
function answer(request) {
  if (request.request === "hello") {
    const capabilities = ["pre_vote", "check_quorum", "learners"];
    return { format: 1, kind: "algorithm", name: "js-raft", version: "0.1.0", peer_protocol: 1, capabilities };
  }
  for (const log of request.stopped ?? []) replicas.delete(log);
  const replica = replicas.getOrInsertComputed(request.log, () => new Replica(request.state));
  Object.assign(replica.state, request.state);
  return { do: replica.step(request.events) };
}

for await (const line of createInterface({ input: process.stdin })) {
  /** @type {Request} */
  const request = JSON.parse(line);
  try {
    console.log(JSON.stringify({ n: request.n, ...answer(request) }));
  } catch (error) {
    console.log(JSON.stringify({ n: request.n, error: error instanceof Error ? error.stack : String(error) }));
  }
}
