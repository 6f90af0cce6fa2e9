package backendswitch

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/humanize"
)

// maxRetryPause bounds the pause after failed attempts.
const maxRetryPause = 5 * time.Minute

// situation is everything that the controller's next step depends on.
type situation struct {
	cfg     Config
	img     *metadata.Image
	current Generation
	members consensus.Membership
	fixed   bool // the current backend cannot remove a member
	reports map[int32]report
	silent  func(broker int32) bool
	elapsed time.Duration // since the last step, or since this controller took office
}

// decide returns the state to record, or nil if the switch has to wait.
func (s situation) decide() (*metadata.Switch, Status) {
	// A broker that has never registered looks like one that was unregistered, so a switch does not leave out a majority.
	if left := slices.DeleteFunc(slices.Clone(s.members.Members), s.gone); s.fixed && len(left) > len(s.members.Members)/2 {
		s.members.Members = left
	}
	status := Status{Wishes: s.wishes(), From: s.img.Switch.From, To: s.img.Switch.To}
	var next *metadata.Switch
	switch s.img.Switch.Step {
	case metadata.NoSwitch:
		next = s.start(&status)
	case metadata.Prepared:
		status.Step = StepPrepare
		next = s.advance(&status, s.cfg.PrepareTimeout, func(p progress) bool { return p.Probed })
	case metadata.Frozen:
		status.Step = StepCopy
		next = s.advance(&status, s.cfg.FreezeTimeout, func(p progress) bool { return p.Copied })
	case metadata.HandedOver:
		status.Step = StepBegin // the new log's leader takes it
	case metadata.Begun:
		status.Step = StepRetire
		next = s.retire(&status)
	}
	if next != nil && next.Step != metadata.NoSwitch {
		status.Step = stepThatRecords(*next)
	}
	return next, status
}

// report returns what a member has said. A report counts only for the replica and the log that it comes from.
func (s situation) report(m consensus.Member) report {
	if r := s.reports[m.BrokerID]; r.Replica == m.ReplicaID && r.Generation == s.current.Number {
		return r
	}
	return report{}
}

func (s situation) wishes() map[int32]string {
	wishes := map[int32]string{}
	for _, m := range s.members.Members {
		if wish := s.report(m).Wish; wish.Backend != "" {
			wishes[m.BrokerID] = wish.Backend
		}
	}
	return wishes
}

// plugins returns the names that the plugins of the wished backends report.
func (s situation) plugins() map[string]string {
	plugins := map[string]string{}
	for _, m := range s.members.Members {
		if wish := s.report(m).Wish; wish.Plugin != "" {
			plugins[wish.Backend] = wish.Plugin
		}
	}
	return plugins
}

// name returns what to call a wished backend.
func (s situation) name(backend string) string {
	return humanize.Backend(backend, s.plugins()[backend])
}

// gone reports whether a member's broker was unregistered, or has returned with a newer disk. A backend with fixed
// members cannot remove such a member, so the switch does that by leaving it out.
func (s situation) gone(m consensus.Member) bool {
	b, ok := s.img.Broker(m.BrokerID)
	return !ok || b.Replica > m.ReplicaID
}

// down reports whether a member's broker is not running, or runs with another disk.
func (s situation) down(m consensus.Member) bool {
	b, ok := s.img.Broker(m.BrokerID)
	return !ok || b.Fenced || b.InControlledShutdown || b.Replica != 0 && b.Replica != m.ReplicaID || s.silent(m.BrokerID)
}

// start begins an attempt once all members wish the same backend and nothing stands in the way.
func (s situation) start(status *Status) *metadata.Switch {
	previous, wished := s.img.Switch, slices.Compact(slices.Sorted(maps.Values(status.Wishes)))
	if len(wished) == 0 {
		*status = Status{}
		return nil
	}
	status.From, status.To = s.current.Backend, ""
	if len(wished) > 1 {
		for i, backend := range wished {
			wished[i] = s.name(backend)
		}
		status.Blocked = fmt.Sprintf("the nodes are configured for different backends (%s): set the same consensus/backend on all of them", strings.Join(wished, ", "))
		return nil
	}
	if status.To = wished[0]; status.To == previous.To {
		status.GivenUp = previous.GivenUp
	}
	if status.WaitingFor, status.Blocked = s.obstacle(status.To); status.Blocked != "" {
		status.Checking = strings.HasPrefix(status.Blocked, checking)
		return nil
	}
	next := metadata.Switch{Generation: previous.Generation, Highest: previous.Highest + 1, Step: metadata.Prepared, From: status.From, To: status.To, GivenUp: status.GivenUp}
	fingerprint := fnv.New64a()
	for _, m := range sorted(s.members.Members) {
		wish := s.report(m).Wish
		m.Address = wish.Address
		next.Members = append(next.Members, m)
		fmt.Fprintln(fingerprint, m.ReplicaID, wish)
	}
	if next.Wishes = fingerprint.Sum64(); next.Wishes == previous.Wishes && previous.Failures > 0 {
		next.Failures = previous.Failures
		if pause := min(s.cfg.RetryPause<<min(previous.Failures-1, 16), maxRetryPause); s.elapsed < pause {
			status.Blocked = fmt.Sprintf("the next attempt follows after a pause of %v, or as soon as a node reloads its config file", pause)
			return nil
		}
	}
	return &next
}

// checking begins the obstacle of nodes that have yet to check the backend.
const checking = "checking "

// obstacle returns why no switch to a backend can start, and the nodes that are the cause.
func (s situation) obstacle(backend string) (nodes []int32, reason string) {
	members, to := s.members.Members, s.name(backend)
	unchecked := func(m consensus.Member) bool { return s.report(m).Wish.Problem == NotChecked }
	if nodes = brokers(members, func(m consensus.Member) bool { return s.report(m).Wish.Problem != "" && !unchecked(m) }); len(nodes) > 0 {
		return nodes, fmt.Sprintf("node %d cannot run %s: %s", nodes[0], to, s.reports[nodes[0]].Wish.Problem)
	}
	if nodes = brokers(members, s.down); len(nodes) > 0 {
		otherwise := "or run 'quorate consensus remove' for a replica that is permanently gone"
		if s.fixed {
			otherwise = "with cluster/join: true if the disk is lost, or run 'quorate broker unregister' for a node that is permanently gone"
		}
		return nodes, fmt.Sprintf("a switch needs every member of the metadata log: start %s, %s", named(nodes), otherwise)
	}
	unwilling := func(m consensus.Member) bool { return s.report(m).Wish.Backend != backend }
	if nodes = brokers(members, func(m consensus.Member) bool { return unwilling(m) && s.report(m).RefusedReload != "" }); len(nodes) > 0 {
		return nodes, fmt.Sprintf("%s is not in effect on every member yet, because %s refused the last reload", to, named(nodes))
	}
	if nodes = brokers(members, unwilling); len(nodes) > 0 {
		return nodes, fmt.Sprintf("%s is not configured on every member yet: set consensus/backend on %s, and send SIGHUP or restart", to, named(nodes))
	}
	if nodes = brokers(members, unchecked); len(nodes) > 0 {
		return nodes, checking + to + " on " + named(nodes)
	}
	learners := brokers(members, func(m consensus.Member) bool { return m.Role != consensus.Voter })
	for _, m := range members {
		wish := s.report(m).Wish
		if wish.MaxMembers > 0 && len(members) > int(wish.MaxMembers) {
			return nil, fmt.Sprintf("the metadata log has %d members, but %s supports at most %d: choose another backend, or remove members", len(members), to, wish.MaxMembers)
		}
		if len(learners) > 0 && !slices.Contains(wish.Capabilities, consensus.CapLearners) {
			return learners, fmt.Sprintf("%s does not support learners: promote or remove the replica of %s", to, named(learners))
		}
	}
	if s.members.Pending {
		return nil, "the members of the metadata log are being changed"
	}
	return nil, ""
}

// advance takes the next step once every member is ready for it, and gives up on any trouble.
func (s situation) advance(status *Status, limit time.Duration, ready func(progress) bool) *metadata.Switch {
	next := s.img.Switch
	status.GivenUp = next.GivenUp
	status.WaitingFor = brokers(next.Members, func(m consensus.Member) bool { return !ready(s.progress(m)) })
	trouble := s.trouble()
	switch {
	case trouble != "":
	case len(status.WaitingFor) == 0 && !s.members.Pending:
		next.Step++
		return &next
	case s.elapsed < limit:
		return nil
	case len(status.WaitingFor) == 0:
		trouble = "a change of the members did not finish"
	case next.Step == metadata.Prepared:
		trouble = fmt.Sprintf("%s did not elect a leader and commit an entry within %v on %s: %s", next.To, limit, named(status.WaitingFor), addressAdvice(next.Members))
	default:
		trouble = fmt.Sprintf("%s did not commit the copy of the metadata within %v on %s", next.To, limit, named(status.WaitingFor))
	}
	next.Step, next.Members, next.Failures, next.GivenUp = metadata.NoSwitch, nil, next.Failures+1, trouble
	return &next
}

func addressAdvice(members []consensus.Member) string {
	var addresses []string
	for _, m := range members {
		addresses = append(addresses, m.Address)
	}
	return "see its log, and check that the nodes can reach " + strings.Join(addresses, ", ")
}

// progress returns a member's progress in this attempt.
func (s situation) progress(m consensus.Member) progress {
	if p := s.report(m).progress; p.Attempt == s.img.Switch.Highest {
		return p
	}
	return progress{}
}

// trouble returns why the attempt must be given up, or "".
func (s situation) trouble() string {
	attempt := s.img.Switch
	for _, m := range attempt.Members {
		r := s.report(m)
		switch {
		case s.progress(m).Problem != "":
			return fmt.Sprintf("%s on node %d: %s", s.name(attempt.To), m.BrokerID, r.Problem)
		case s.down(m):
			return fmt.Sprintf("node %d stopped or became unreachable", m.BrokerID)
		case r.Replica != 0 && r.Wish.Backend != attempt.To:
			return fmt.Sprintf("node %d is no longer configured for %s", m.BrokerID, s.name(attempt.To))
		}
	}
	same := func(a, b consensus.Member) bool { return a.ReplicaID == b.ReplicaID && a.Role == b.Role }
	if !slices.EqualFunc(attempt.Members, sorted(s.members.Members), same) {
		return "the members of the metadata log changed"
	}
	return ""
}

// retire ends the switch once no member needs the old log. Members that joined later never had it.
func (s situation) retire(status *Status) *metadata.Switch {
	next := s.img.Switch
	status.WaitingFor = brokers(next.Members, func(m consensus.Member) bool {
		return includes(s.members.Members, m.ReplicaID) && s.report(m).Replica == 0
	})
	if len(status.WaitingFor) > 0 {
		return nil
	}
	next.Step, next.Members = metadata.NoSwitch, nil
	return &next
}

func sorted(members []consensus.Member) []consensus.Member {
	return slices.SortedFunc(slices.Values(members), func(a, b consensus.Member) int { return cmp.Compare(a.ReplicaID, b.ReplicaID) })
}

// brokers returns the sorted brokers of the members that match.
func brokers(members []consensus.Member, matches func(consensus.Member) bool) (ids []int32) {
	for _, m := range members {
		if matches(m) {
			ids = append(ids, m.BrokerID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// named returns "node 1" or "nodes 1, 2".
func named(nodes []int32) string {
	ids := make([]string, len(nodes))
	for n, id := range nodes {
		ids[n] = strconv.Itoa(int(id))
	}
	if len(ids) == 1 {
		return "node " + ids[0]
	}
	return "nodes " + strings.Join(ids, ", ")
}
