// Package health checks a cluster against named rules, using only what its brokers report to a
// Kafka client. [Ask] gathers the facts, and [Judge] is a pure function of them.
package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// State is the result of a rule.
type State string

// A warning does not make a cluster unhealthy: it works, but could be improved.
const (
	OK      State = "ok"
	Warning State = "warning"
	Failed  State = "failed"
)

// Finding is what a rule found.
type Finding struct {
	Rule     string   `json:"rule"`
	State    State    `json:"state"`
	Problems []string `json:"problems,omitempty"`
	// Unchecked says why the rule could not be checked in full, or is empty.
	Unchecked string `json:"unchecked,omitempty"`
}

// Report holds the findings of all rules. Healthy means that no rule failed.
type Report struct {
	Healthy  bool      `json:"healthy"`
	Findings []Finding `json:"rules"`
	// Causes are the faults behind the findings, each before those that it may have caused.
	Causes []diagnosis.Cause `json:"causes,omitempty"`
	// Running lists the brokers that are fenced although they run.
	Running []int32 `json:"fenced_but_running,omitempty"`
	// Unanswered lists the brokers that did not answer. Without a leader they are not fenced.
	Unanswered []int32 `json:"-"`
	// Logs says whether the metadata log and the loglets commit.
	Logs commithealth.Logs `json:"logs,omitzero"`
	// Log is nil if no broker has reported it.
	Log *switchstatus.Overview `json:"metadata_log,omitempty"`
	// Loglets replicate the consensus topics.
	Loglets []logletstatus.Loglet `json:"loglets,omitempty"`
	// Storage is what the live brokers report about their disks.
	Storage []adminrpc.Report `json:"storage,omitempty"`
}

// Unreachable is the report on a cluster that does not answer.
func Unreachable(err error) Report {
	return Report{Findings: []Finding{{Rule: "reachable", State: Failed, Problems: []string{err.Error()}}}}
}

const (
	// maxSilence is how long a voter may be silent. The leader normally hears from it several
	// times a second.
	maxSilence = 5 * time.Second
	// enoughVoters is how many replicas of the metadata log a cluster promotes to voters
	// automatically.
	enoughVoters = 5
	// maxLag is how many entries a voter may lag, since some are always in flight.
	maxLag = 1000
)

// Facts are what a cluster reports about itself.
type Facts struct {
	Brokers []kmsg.DescribeClusterResponseBroker // including fenced brokers
	Topics  kadm.TopicDetails
	MinISR  map[string]int // min.insync.replicas by topic
	// Eligible has the eligible leader replicas of the partitions without a leader.
	Eligible map[Partition][]int32
	// Replication describes the consensus topics.
	Replication logletstatus.Report
	// Quorum is the metadata log as its leader sees it; QuorumError says why it is nil.
	Quorum      *kmsg.DescribeQuorumResponseTopicPartition
	QuorumError error
	// Log has the observers and the state of a switch of backends. It is nil if the brokers do not report them.
	Log *switchstatus.Overview
	// Versions holds the versions that the live brokers support.
	Versions map[int32]*kmsg.ApiVersionsResponse
	// Storage holds the reports of the live brokers, by id.
	Storage []adminrpc.Report
	// Mirrors is empty if the client may not describe them, or if there is a MirrorsError.
	Mirrors      []mirrors.Status
	MirrorsError error
	// Evidence holds each broker's own view. The other facts come from the broker with the newest metadata.
	Evidence diagnosis.Evidence
	// Unheard lists the brokers that did not answer, and from which no controller has had a heartbeat since.
	Unheard []int32
	Unseen  Unseen
	// Began and Ended are the asker's time before and after the views were taken. They are zero if a broker asks.
	Began, Ended time.Time
}

func (f Facts) hasLeader() bool { return f.Quorum != nil && f.Quorum.LeaderID >= 0 }

// rules lists all rules, most urgent first.
var rules = []struct {
	name    string
	failure State // the state to report if check finds problems
	check   func(Facts) []string
}{
	{"logs-agree", Failed, logsAgree},
	{"metadata-leader", Failed, metadataLeader},
	{votersRule, Failed, metadataVoters},
	{"brokers-unfenced", Failed, brokersUnfenced},
	{"no-offline-partitions", Failed, offlinePartitions},
	{"min-isr", Failed, partitions(belowMinISR)},
	{"full-isr", Failed, partitions(func(_ Facts, p kadm.PartitionDetail) string {
		if len(p.ISR) >= len(p.Replicas) {
			return ""
		}
		return fmt.Sprintf("replicas %s, in sync %s", ids(p.Replicas), ids(p.ISR))
	})},
	{"loglet-leaders", Failed, logletLeaders},
	{NodesRule, Warning, nodesWorking},
	{"no-damage", Failed, noDamage},
	{SpaceRule, Warning, diskSpace},
	{PlacementRule, Warning, topicsCreatable},
	{rackRule, Warning, rackLoss},
	{copiesRule, Warning, singleCopies},
	{authorizationRule, Warning, sameAuthorization},
	{settingsRule, Warning, settingsAgreed},
	{clockRule, Warning, clocksAgree},
	{"metadata-learners", Warning, metadataLearners},
	{"preferred-leaders", Warning, partitions(func(_ Facts, p kadm.PartitionDetail) string {
		if p.Leader < 0 || len(p.Replicas) == 0 || p.Leader == p.Replicas[0] {
			return ""
		}
		return fmt.Sprintf("led by %d, the preferred leader is %d", p.Leader, p.Replicas[0])
	})},
	{"same-version", Warning, sameVersion},
	{"feature-level", Warning, featureLevel},
	{reloadRule, Warning, configReloaded},
	{"backend-switch", Warning, backendSwitch},
	{"loglet-members", Warning, logletMembers},
	{"topic-backends", Warning, topicBackends},
	{"topic-replication", Warning, topicReplication},
	{"mirrors-following", Warning, mirrorsFollowing},
	{"nothing-aside", Warning, nothingAside},
	{"object-store", Warning, objectStore},
	{"tiered-uploads", Warning, tieredUploads},
	{"dead-letters", Warning, deadLetters},
	{"transactions-known", Warning, forgottenTransactions},
}

// Judge applies every rule.
func Judge(f Facts) Report {
	report := Report{Healthy: true, Log: f.Log, Loglets: f.Replication.Loglets, Storage: f.Storage, Findings: []Finding{{Rule: "reachable", State: OK}}}
	report.Causes, report.Logs = diagnosis.Diagnose(f.Evidence), f.Evidence.Logs()
	report.Unanswered = f.Evidence.Unanswered
	for _, b := range f.Brokers {
		if b.IsFenced && f.Evidence.Runs(b.NodeID) {
			report.Running = append(report.Running, b.NodeID)
		}
	}
	for _, r := range rules {
		found := Finding{Rule: r.name, State: OK, Problems: append(r.check(f), hiddenProblems(r.name, f.hidden())...)}
		if len(found.Problems) > 0 {
			found.State = r.failure
		}
		switch r.name {
		case votersRule:
			found = withMargin(found, f)
		case NodesRule:
			found = withHarm(found, report.Causes, f.Evidence)
		case PlacementRule:
			if slices.ContainsFunc(shortfalls(f), func(s shortfall) bool { return s.decides }) {
				found.State = Failed
			}
		case SpaceRule:
			if slices.ContainsFunc(f.Storage, func(r adminrpc.Report) bool { return r.Space.Full }) {
				found.State = Failed
			}
		}
		report.Healthy = report.Healthy && found.State != Failed
		report.Findings = append(report.Findings, withUnchecked(found, f))
	}
	report.Causes = withStoppedLogs(withFullDisks(report.Causes, f.Storage), report.Findings)
	return report
}

func metadataLeader(f Facts) []string {
	switch state := f.Evidence.Logs().Metadata; {
	case state == commithealth.NoCommits:
		return []string{"the metadata log " + state.Problem()}
	case f.QuorumError != nil:
		return []string{"the leader of the metadata log is not known: " + f.QuorumError.Error()}
	case f.Quorum.LeaderID < 0, state == commithealth.NoLeader && f.Evidence.Views[f.Quorum.LeaderID].Logs.Metadata == state:
		return []string{"the metadata log " + commithealth.NoLeader.Problem()}
	}
	return nil
}

// metadataVoters requires every voter of the metadata log to keep up, and every node that joins as a voter to vote.
func metadataVoters(f Facts) (problems []string) {
	if f.Quorum == nil {
		return []string{"unknown while there is no leader"}
	}
	for _, v := range f.Quorum.CurrentVoters {
		if problem := voterProblem(f, v); problem != "" {
			problems = append(problems, problem)
		}
	}
	for _, problem := range missingVotes(f) {
		if !slices.Contains(problems, problem) { // a lost voter shows both ways
			problems = append(problems, problem)
		}
	}
	return problems
}

func voterProblem(f Facts, v kmsg.DescribeQuorumResponseTopicPartitionReplicaState) string {
	q := f.Quorum
	var now int64 // by the leader's clock
	for _, other := range q.CurrentVoters {
		now = max(now, other.LastFetchTimestamp)
	}
	switch lag := q.HighWatermark - v.LogEndOffset; {
	case v.ReplicaID == q.LeaderID && lag <= 0: // a node that has lost its disk may have a former replica, too
		return ""
	case observes(f, v.ReplicaID):
		return humanize.DescribeLostVoter(v.ReplicaID)
	case v.LogEndOffset < 0: // the backend does not report its peers, so only the rules on brokers can tell
		return ""
	case v.LastFetchTimestamp < 0 || now-v.LastFetchTimestamp > maxSilence.Milliseconds():
		return fmt.Sprintf("the leader has not heard from the voter on node %d", v.ReplicaID)
	case lag > maxLag:
		return fmt.Sprintf("the voter on node %d is %d entries behind", v.ReplicaID, lag)
	default:
		return ""
	}
}

// observes reports whether a broker has no replica of the metadata log.
func observes(f Facts, broker int32) bool {
	return f.Log != nil && slices.ContainsFunc(f.Log.Observers, func(b switchstatus.Observer) bool { return b.Broker == broker })
}

// votersRule fails for a voter that does not keep up or has yet to join, and warns when the majority is at risk.
const votersRule = "metadata-voters"

// withMargin adds a warning if the loss of one more voter would cost the metadata log its majority. It counts the voter
// of a fenced broker as lost: brokers are fenced seconds before the leader gives up on a silent voter.
func withMargin(found Finding, f Facts) Finding {
	if f.Quorum == nil || len(f.Quorum.CurrentVoters) < 2 {
		return found // a single node never had a margin
	}
	voters, available := len(f.Quorum.CurrentVoters), 0
	for _, v := range f.Quorum.CurrentVoters {
		serving := slices.ContainsFunc(f.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool {
			return b.NodeID == v.ReplicaID && !b.IsFenced
		})
		if serving && voterProblem(f, v) == "" {
			available++
		}
	}
	if available > voters/2+1 {
		return found
	}
	risk := "no further voter may fail"
	if available <= voters/2 {
		risk = "less than a majority"
	}
	found.Problems = append(found.Problems, fmt.Sprintf("%d of %d voters available: %s", available, voters, risk))
	if found.State == OK {
		found.State = Warning
	}
	return found
}

// backendSwitch reports a switch that is wished or running. The cluster works meanwhile.
func backendSwitch(f Facts) []string {
	if f.Log == nil {
		return nil
	}
	return f.Log.Switch.Lines()
}

// brokersUnfenced requires every known broker to be serving. A broker is known if it is registered
// or has a replica of a partition or of the metadata log.
func brokersUnfenced(f Facts) (problems []string) {
	known := map[int32]string{}
	f.Topics.EachPartition(func(p kadm.PartitionDetail) {
		for _, id := range p.Replicas {
			known[id] = fmt.Sprintf("broker %d is not registered, but has replicas", id)
		}
	})
	if f.Quorum != nil {
		for _, v := range f.Quorum.CurrentVoters {
			known[v.ReplicaID] = fmt.Sprintf("broker %d is not registered, but votes on the metadata log", v.ReplicaID)
		}
	}
	for _, b := range f.Brokers {
		delete(known, b.NodeID)
		switch {
		case b.IsFenced && f.Evidence.Runs(b.NodeID):
			known[b.NodeID] = fmt.Sprintf("broker %d is fenced, although it runs: the controller does not hear it, or it is just starting", b.NodeID)
		case b.IsFenced:
			known[b.NodeID] = fmt.Sprintf("broker %d is fenced: it is down, or just starting", b.NodeID)
		case f.hasLeader() && slices.Contains(f.Unheard, b.NodeID): // without a leader, nobody takes heartbeats
			known[b.NodeID] = fmt.Sprintf("broker %d answers neither this client nor the controller: it is down, or just starting", b.NodeID)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(known)) {
		problems = append(problems, known[id])
	}
	return problems
}

// partitions builds a rule that checks each partition.
func partitions(check func(Facts, kadm.PartitionDetail) string) func(Facts) []string {
	return func(f Facts) (problems []string) {
		for _, topic := range usersFirst(f.Topics) {
			for _, p := range topic.Partitions.Sorted() {
				if problem := check(f, p); problem != "" {
					problems = append(problems, fmt.Sprintf("%s-%d: %s", p.Topic, p.Partition, problem))
				}
			}
		}
		return problems
	}
}

func usersFirst(all kadm.TopicDetails) []kadm.TopicDetail {
	topics := all.Sorted()
	slices.SortStableFunc(topics, func(a, b kadm.TopicDetail) int { return cmp.Compare(rank(a), rank(b)) })
	return topics
}

// rank puts the user's topics before the internal ones, whose many partitions would hide them.
func rank(t kadm.TopicDetail) int {
	if t.IsInternal {
		return 1
	}
	return 0
}

// sameVersion compares what brokers support: the Kafka protocol does not report release versions.
func sameVersion(f Facts) []string {
	groups := map[string][]int32{}
	for _, id := range slices.Sorted(maps.Keys(f.Versions)) {
		v := f.Versions[id]
		supports := fmt.Sprint(v.ApiKeys, v.SupportedFeatures)
		groups[supports] = append(groups[supports], id)
	}
	if len(groups) < 2 {
		return nil
	}
	var parts []string
	for _, g := range groups {
		parts = append(parts, ids(g))
	}
	slices.Sort(parts)
	return []string{"these brokers run different versions: " + strings.Join(parts, " and ")}
}

// featureLevel reports levels that every broker supports and that are not in use.
func featureLevel(f Facts) (problems []string) {
	highest, inUse := map[string]int16{}, map[string]int16{}
	for _, v := range f.Versions {
		for _, s := range v.SupportedFeatures {
			if h, ok := highest[s.Name]; !ok || s.MaxVersion < h {
				highest[s.Name] = s.MaxVersion
			}
		}
		for _, u := range v.FinalizedFeatures {
			inUse[u.Name] = max(inUse[u.Name], u.MaxVersionLevel)
		}
	}
	for _, name := range slices.SortedFunc(maps.Keys(highest), cmp.Compare[string]) {
		if level, ok := inUse[name]; ok && level < highest[name] {
			problems = append(problems, fmt.Sprintf("%s is %d, and every broker supports %d: it rises by itself unless feature.level.delay.ms holds it, or at once with quorate cluster upgrade", name, level, highest[name]))
		}
	}
	return problems
}

// ids formats broker ids for display: [1,2,3].
func ids(list []int32) string {
	return "[" + humanize.IDs(list) + "]"
}
