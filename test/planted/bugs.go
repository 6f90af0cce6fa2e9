package planted

// Bug is a change of a source file.
type Bug struct {
	Name  string
	Rules string   // that the simulator's report may name; the same mistake can break several
	edits []string // pairs of a text that occurs once and its replacement
}

const (
	upToDate  = "return candidate.LogTerm > term || candidate.LogTerm == term && candidate.Index >= index"
	mayVote   = "if (a.Vote() == consensus.NoLeader || a.Vote() == from) && a.isUpToDate(m) {"
	elected   = "a.Members.Majority(func(voter uint64) bool { return a.supporters[voter] })"
	oldTerm   = "if m.Term < a.Term() {"
	matches   = "m.Index > a.Log.Committed() && term != m.LogTerm {"
	ackIndex  = "min(max(f.matched, a.Log.Committed()), a.Log.Durable())"
	stored    = "a.Members.Reached(a.Match)"
	confirmed = "a.Members.Reached(a.answeredRound)"
	fields    = "	nominated  bool\n"
)

// medianOf returns an expression for what a majority of some replicas has reached.
func medianOf(ids, value string) string {
	return `func() uint64 {
		var values []uint64
		for _, id := range ` + ids + ` {
			values = append(values, ` + value + `(id))
		}
		slices.Sort(values)
		return values[(len(values)-1)/2]
	}()`
}

const everyMember = "append([]uint64{a.ID}, a.Members.Peers()...)"

// Bugs are planted in the example's algorithm.go.
var Bugs = []Bug{
	// Elections.
	{"longest-log-wins", "D3", []string{upToDate, "_ = term\nreturn candidate.Index >= index"}},
	{"only-last-term-compared", "D3", []string{upToDate, "_ = index\nreturn candidate.LogTerm >= term"}},
	{"log-may-be-one-entry-short", "D3", []string{"candidate.Index >= index", "candidate.Index+1 >= index"}},
	{"newer-or-longer-log-wins", "D3", []string{upToDate, "return candidate.LogTerm > term || candidate.Index >= index"}},
	{"log-compared-with-commit-index", "D3", []string{upToDate, "index = a.Log.Committed()\nterm, _ = a.Log.Term(index)\n" + upToDate}},
	{"log-compared-only-in-pre-vote", "D3", []string{mayVote, "if a.Vote() == consensus.NoLeader || a.Vote() == from {"}},
	{"current-term-as-last-term", "D3", []string{"Index: index, LogTerm: term})", "Index: index, LogTerm: max(term, a.Term())})"}},
	{"votes-twice", "T2", []string{mayVote, "if a.isUpToDate(m) {"}},
	{"vote-lost-in-restart", "T2", []string{"a := &raft{Replica: r}", "a := &raft{Replica: r}\nr.SetTerm(r.Term(), consensus.NoLeader)"}},
	{"vote-lost-on-following", "T2", []string{"	a.follow(leader)\n", "a.follow(leader)\na.SetTerm(a.Term(), consensus.NoLeader)\n"}},
	{"own-vote-not-stored", "T2", []string{"a.enter(a.Term()+1, a.ID)", "a.enter(a.Term()+1, consensus.NoLeader)"}},
	{"pre-vote-counts-as-vote", "T2", []string{
		"a.enter(a.Term()+1, a.ID)\n", "pledges := a.supporters\na.enter(a.Term()+1, a.ID)\n",
		"a.canvass(nominate)\n", "a.canvass(nominate)\nif a.supporters != nil {\nmaps.Copy(a.supporters, pledges)\na.supportedBy(a.ID)\n}\n",
	}},
	{"old-vote-counts", "T2", []string{oldTerm, "if m.Term < a.Term() && m.Kind != vote {"}},
	{"half-is-a-quorum", "T2 D3", []string{elected, "(2*len(a.supporters) >= len(a.Members.Voters()))"}},
	{"successor-skips-election", "T2", []string{"			a.nominate()\n		}\n	case replicate", "a.enter(a.Term()+1, a.ID)\na.Lead()\na.followers = map[uint64]*follower{}\n}\ncase replicate"}},

	// Replication.
	{"old-term-committed-by-counting", "D3", []string{"term == a.Term() {", "term <= a.Term() {"}},
	{"previous-term-not-checked", "D3 S1", []string{matches, "m.Index > a.Log.Committed() && !found {\n_ = term"}},
	{"heartbeat-not-checked", "D3 S1", []string{matches, "m.Index > a.Log.Committed() && term != m.LogTerm && (len(entries) > 0 || !found) {"}},
	{"follower-commits-its-own-tail", "D3 S1", []string{"a.Log.Commit(min(m.Commit, a.following.matched))", "last, _ := a.Log.Last()\na.Log.Commit(min(m.Commit, last))"}},
	{"follower-acknowledges-its-own-tail", "S1 D1 T6", []string{ackIndex, "a.Log.Durable()"}},
	{"follower-acknowledges-before-sync", "S1", []string{ackIndex, "max(f.matched, a.Log.Committed())"}},
	{"leader-counts-itself-before-sync", "S1", []string{"		return a.Log.Durable()\n", "last, _ := a.Log.Last()\nreturn last\n"}},
	{"match-survives-new-leader", "D3 S1 D1 T6", []string{"a.following = following{}", "a.following = following{matched: a.following.matched}"}},
	{"match-survives-reelection", "S1 T6", []string{
		fields, fields + "matches map[uint64]uint64\n",
		"a := &raft{Replica: r}", "a := &raft{Replica: r, matches: map[uint64]uint64{}}",
		"&follower{next: last}", "&follower{next: last, match: min(a.matches[id], last)}",
		"f.answered(m)\n", "f.answered(m)\na.matches[from] = f.match\n",
	}},
	{"old-leader-is-obeyed", "D3 S1 D1 R1", []string{oldTerm, "if m.Term < a.Term() && m.Kind != replicate {"}},
	{"old-acknowledgement-counts", "S1 R1 T6", []string{oldTerm, "if m.Term < a.Term() && m.Kind != ack {"}},
	{"refusal-counts-as-match", "S1", []string{"f.attempt, f.next, f.inflight = f.attempt+1, m.Index+1, nil", "f.attempt, f.next, f.inflight, f.match = f.attempt+1, m.Index+1, nil, m.Index"}},

	// Reads.
	{"read-without-quorum", "R1", []string{confirmed, "a.Round()"}},
	{"read-confirmed-by-earlier-round", "R1", []string{confirmed, "min(" + confirmed + " + 1, a.Round())"}}, // the SDK refuses a later round
	{"read-under-a-lease-of-ticks", "R1", []string{"a.Confirm(" + confirmed + ")", "a.Confirm(" + confirmed + `)
		if a.Members.Majority(func(id uint64) bool { f := a.followers[id]; return id == a.ID || f != nil && f.round > 0 && f.silent < a.ElectionTicks/2 }) {
			a.Confirm(a.Round())
		}`}},
	{"round-survives-new-leader", "R1", []string{"a.following = following{}", "a.following = following{round: a.following.round}"}},

	// Members.
	{"learners-count-for-commit", "S1", []string{stored, medianOf(everyMember, "a.Match")}},
	{"learners-count-for-reads", "R1", []string{confirmed, medianOf(everyMember, "a.answeredRound")}},
	{"removed-leader-counts-itself", "S1", []string{stored, medianOf("slices.Compact(slices.Sorted(slices.Values(append([]uint64{a.ID}, a.Members.Voters()...))))", "a.Match")}},
	{"leader-keeps-its-first-voters", "S1", []string{
		fields, fields + "voters []uint64\n", "a.Lead()\n", "a.Lead()\na.voters = a.Members.Voters()\n", stored, medianOf("a.voters", "a.Match"),
	}},
}

// SDKBugs are planted in the SDK's leader.go, because it changes the members for the algorithm. Only a plugin has them.
var SDKBugs = []Bug{
	{Name: "changes-overlap", edits: []string{
		"case current.Index != l.members.settled.Index:", `case current.Index != l.members.settled.Index && Planted != "changes-overlap":`,
	}},
	{Name: "change-before-first-commit", edits: []string{
		"case err != nil:", `case err != nil && (Planted != "change-before-first-commit" || l.role.is != consensus.Leader):`,
	}},
}
