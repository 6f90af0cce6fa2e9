package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// NeedsPermission is the Finding.Unchecked of the rules that a client may not check.
const NeedsPermission = "it needs the permission to describe the cluster"

const hiddenTopics = "there are topics that you may not describe"

// Unseen is what Ask could not learn.
type Unseen struct {
	// Topics is set if some may be hidden, and the broker has not counted them.
	Topics bool
	// Silent, Views and Storage list the brokers that are not fenced, and gave no answer at all, no view, and no complete
	// storage report.
	Silent, Views, Storage []int32
	// Fenced brokers are not asked for their versions and storage reports.
	Fenced []int32
}

func (u *Unseen) addBrokers(f Facts) {
	for _, b := range f.Brokers {
		id := b.NodeID
		if b.IsFenced {
			u.Fenced = append(u.Fenced, id)
			continue
		}
		_, hasView := f.Evidence.Views[id]
		if !hasView {
			u.Views = append(u.Views, id)
		}
		if f.Versions[id] == nil {
			u.Silent = append(u.Silent, id)
		}
		if !slices.ContainsFunc(f.Storage, func(r adminrpc.Report) bool { return r.Broker == id && r.Error == "" }) {
			u.Storage = append(u.Storage, id)
		}
	}
}

// mayHideTopics reports whether ACLs may restrict the client. They do not restrict one that may act as a broker and describe an arbitrary
// topic, as a super user may.
func mayHideTopics(ctx context.Context, broker kmsg.Requestor) bool {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, broker)
	if err != nil || resp.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationClusterAction) == 0 {
		return true
	}
	_, err = adminclient.AskLayout(ctx, broker, "quorate-health-probe") // last, because the broker logs a denial
	return errors.Is(err, kerr.TopicAuthorizationFailed)
}

func (f Facts) hidden() logletstatus.Hidden {
	return *cmp.Or(f.Replication.Hidden, new(logletstatus.Hidden))
}

// hiddenProblems counts the partitions that break a rule, and that the client may not describe.
func hiddenProblems(rule string, h logletstatus.Hidden) []string {
	n, what := 0, ""
	switch rule {
	case "no-offline-partitions":
		n, what = h.Offline, "no leader"
	case "full-isr":
		n, what = h.OutOfSync, "a replica is out of sync"
	case "preferred-leaders":
		n, what = h.NotPreferred, "not led by the preferred leader"
	}
	if n == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s of topics that you may not describe: %s", humanize.Plural(n, "partition"), what)}
}

// withUnchecked keeps a rule from passing on facts that are missing. It warns, because exit codes depend only on what was
// found. A fenced broker is only noted: a rule of its own has failed, and it serves no client.
func withUnchecked(found Finding, f Facts) Finding {
	why, perBroker := whyUnchecked(found.Rule, f)
	if why != "" && found.State == OK {
		found.State, found.Problems = Warning, []string{notChecked + why}
	}
	if why == "" && perBroker {
		why = ofBrokers(f.Unseen.Fenced, "%s, which "+humanize.IsOrAre(len(f.Unseen.Fenced))+" fenced")
	}
	found.Unchecked = why
	return found
}

// whyUnchecked returns the reason why a rule lacks facts, or "". perBroker reports that each broker contributes to them.
func whyUnchecked(rule string, f Facts) (why string, perBroker bool) {
	isDenied := errors.Is(f.QuorumError, kerr.ClusterAuthorizationFailed)
	denied, silent := when(isDenied, NeedsPermission), ofBrokers(f.Unseen.Silent, "%s"+noAnswer)
	leaderless := when(!isDenied && !f.hasLeader(), "without a leader, the metadata may be out of date")
	// The metadata shows a broker's failure only once the controller has fenced it.
	stale := cmp.Or(leaderless, silent)
	topics := cmp.Or(denied, when(f.Unseen.Topics, "there may be topics that you may not describe"))
	switch rule {
	case "metadata-leader", votersRule:
		return denied, false
	case "metadata-learners", "backend-switch", "topic-backends":
		return cmp.Or(denied, leaderless), false
	case "brokers-unfenced":
		return stale, false
	case "no-offline-partitions", "full-isr", "preferred-leaders":
		return cmp.Or(stale, topics), false
	case "min-isr": // it holds wherever all replicas are in sync
		return cmp.Or(stale, unknownMinISR(f, isOutOfSync), topics, when(f.hidden().OutOfSync > 0, hiddenTopics)), false
	case "loglet-leaders", "loglet-members", "topic-replication":
		return cmp.Or(when(len(f.Replication.Loglets) > 0, silent), topics, when(f.hidden().Consensus > 0, hiddenTopics)), false
	case "mirrors-following":
		return cmp.Or(topics, when(f.hidden().Mirrored > 0, hiddenTopics), when(len(f.Evidence.Views) == 0, ofBrokers(f.Unseen.Views, noReport))), false
	case "same-version", "feature-level":
		return silent, true
	case NodesRule, settingsRule, reloadRule, PlacementRule:
		return cmp.Or(denied, ofBrokers(f.Unseen.Views, noReport)), false
	case authorizationRule, clockRule:
		return cmp.Or(denied, ofBrokers(f.Unseen.Views, noReport)), true
	case copiesRule:
		return when(roomForReplicas(f) > 1, topics), false
	case rackRule:
		return when(severalRacks(f), cmp.Or(topics, leaderless, when(f.hidden().Partitions > 0, hiddenTopics), unknownMinISR(f, isReplicated))), false
	default: // the other rules read the storage reports
		return cmp.Or(denied, silent, ofBrokers(f.Unseen.Storage, noReport)), true
	}
}

const noAnswer, noReport = " did not answer", "%s gave no report"

func when(holds bool, why string) string {
	if !holds {
		return ""
	}
	return why
}

// MissesAnswers reports whether a broker that is not fenced has failed to answer, so that asking again may show more.
func (r Report) MissesAnswers() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return strings.HasSuffix(f.Unchecked, noAnswer) }) ||
		slices.ContainsFunc(r.Storage, func(s adminrpc.Report) bool { return s.Error != "" })
}

// ofBrokers puts brokers into a sentence, or returns "" if there are none.
func ofBrokers(brokers []int32, sentence string) string {
	return when(len(brokers) > 0, fmt.Sprintf(sentence, "broker"+when(len(brokers) > 1, "s")+" "+humanize.IDs(brokers)))
}

func isOutOfSync(p kadm.PartitionDetail) bool { return len(p.ISR) < len(p.Replicas) }

func isReplicated(p kadm.PartitionDetail) bool { return len(p.Replicas) > 1 }

// unknownMinISR returns a reason if the setting is missing for a partition for which it matters.
func unknownMinISR(f Facts, matters func(kadm.PartitionDetail) bool) string {
	unknown := false
	f.Topics.EachPartition(func(p kadm.PartitionDetail) {
		unknown = unknown || matters(p) && f.MinISR[p.Topic] == 0
	})
	return when(unknown, "reading min.insync.replicas needs the permission describe-configs on each topic")
}
