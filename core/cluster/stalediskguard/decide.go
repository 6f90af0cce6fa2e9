package stalediskguard

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"syscall"

	"github.com/google/uuid"

	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// errLeftOut refuses a node that has missed a recovery or restore.
var errLeftOut = fmt.Errorf("%w: %w", refusal("the cluster was recovered or restored"), membership.ErrMissedRestore)

// situation is what a node knows of its peers. Its methods make decisions and have no side effects. They return nil to proceed,
// an ErrRefused to stop, or any other error as the reason to wait.
type situation struct {
	self    hello
	replies []reply
	waits   waits
}

func (s situation) nodes(match func(reply) bool) (nodes []int32) {
	for _, r := range s.replies {
		if match(r) {
			nodes = append(nodes, r.node)
		}
	}
	return nodes
}

func (s situation) any(match func(reply) bool) bool { return slices.ContainsFunc(s.replies, match) }

func is(want peerState) func(reply) bool {
	return func(r reply) bool { return r.state == want }
}

// inWorkingCluster reports whether a peer is a member of a cluster that has a leader. Such a cluster has a majority without this
// node, so this node's vote decides nothing.
func inWorkingCluster(r reply) bool {
	return r.state == current && r.hello.Led && !r.hello.Observer
}

// checkReleases refuses to start beside a release without identity files. Two empty founders could otherwise begin a second
// cluster next to its node.
func (s situation) checkReleases() error {
	if nodes := s.nodes(is(tooOld)); len(nodes) > 0 {
		return refusal("nodes %v run an earlier release, at a lower feature level; %w", nodes, metadata.ErrOlderCluster)
	}
	return nil
}

// unanswered returns a reason to wait that names the foreign peers, or else those that have not answered.
func (s situation) unanswered() error {
	if nodes := s.nodes(is(foreign)); len(nodes) > 0 {
		return foreignError(nodes)
	}
	for _, r := range s.replies {
		if !r.state.answered() && r.err != nil {
			return fmt.Errorf("nodes %v have not answered: %w", s.nodes(func(r reply) bool { return !r.state.answered() }), r.err)
		}
	}
	return errors.New("too few nodes have answered")
}

// mayResume decides whether a member may start its replica. It needs no majority if the other voters are known to be down,
// because each of them greets this node before it starts.
func (s situation) mayResume() error {
	if nodes := s.nodes(s.runsUnfitReplica); len(nodes) > 0 {
		return fmt.Errorf("nodes %v still run a replica from an old copy or another founding: stop them if this persists", nodes)
	}
	count, majority := s.countVoters(), s.hasMajority()
	mayRun, absent := count[unasked]+count[silent], count[unasked]+count[silent]+count[down]
	switch {
	case s.any(inWorkingCluster) && count[unasked] > 0:
		// The working cluster may depend on an older copy, and its leader would then overwrite this node's log. Only the
		// hello that is still on its way can show that.
		return timedWaitError{s.unanswered(), s.waits.straggler}
	case s.any(inWorkingCluster):
		return nil
	case !majority && s.any(s.wasRebuiltWithoutSelf):
		return errLeftOut
	case !majority && s.any(s.isMergeableForeigner):
		return s.unanswered()
	case s.reported() != nil && absent > 0:
		return s.reported()
	case !majority && mayRun > 0:
		return timedWaitError{s.unanswered(), s.waits.majority}
	case s.any(is(unasked)), majority && absent > 0:
		// A node in this majority may be an older copy, and only the missing voter may know it.
		return timedWaitError{s.unanswered(), s.waits.straggler}
	}
	return nil
}

// runsUnfitReplica reports whether a peer runs an outdated or foreign replica whose vote this node's backend would count.
func (s situation) runsUnfitReplica(r reply) bool {
	return (r.state == outdated || r.state == foreign) && r.hello.Running && couldMerge(s.self, r.hello)
}

func (s situation) isMergeableForeigner(r reply) bool {
	return r.state == foreign && couldMerge(s.self, r.hello)
}

// wasRebuiltWithoutSelf reports whether a peer's cluster was recovered or restored without this node. It is false if this
// node knows no members, because it has then just been restored itself.
func (s situation) wasRebuiltWithoutSelf(r reply) bool {
	return r.state == foreign && r.hello.Led && r.hello.rebuilt() && len(s.self.Members) > 0
}

// checkNotLeftOut stops a running member once most of its voters work in a cluster that was rebuilt without it. Its own
// incarnation can then never have a majority again.
func (s situation) checkNotLeftOut() error {
	voters := s.self.Members.voters()
	moved := s.nodes(func(r reply) bool {
		isVoter := slices.ContainsFunc(voters, func(m member) bool { return m.Node == r.node })
		return isVoter && r.hello.Node == r.node && r.hello.Cluster == s.self.Cluster && s.wasRebuiltWithoutSelf(r)
	})
	if !s.self.Observer && 2*len(moved) > len(voters) {
		return errLeftOut
	}
	return nil
}

func (s situation) hasMajority() bool {
	return 2*s.countVoters()[current] > len(s.self.Members.voters())
}

// countVoters returns the number of voters in each state.
func (s situation) countVoters() map[peerState]int {
	count := map[peerState]int{}
	for _, m := range s.self.Members.voters() {
		at := slices.IndexFunc(s.replies, func(r reply) bool { return r.node == m.Node })
		switch {
		case m.Node == s.self.Node:
			count[current]++
		case at < 0 || s.replies[at].state == current && s.replies[at].hello.Node != m.Node:
			count[silent]++
		default:
			count[s.replies[at].state]++
		}
	}
	return count
}

// mayObserve decides whether an observer may start, and which incarnation it follows.
func (s situation) mayObserve() (incarnation string, err error) {
	if s.any(func(r reply) bool { return inWorkingCluster(r) && !r.hello.Replaying }) {
		return s.self.Incarnation, nil
	}
	if s.any(inWorkingCluster) {
		return "", errors.New("the members have moved, and are still reading the metadata log")
	}
	for _, r := range s.replies {
		if r.state == foreign && r.hello.Led && !r.hello.Observer && mayFollow(s.self, r.hello) {
			return r.hello.Incarnation, nil
		}
	}
	if nodes := s.nodes(is(outdated)); len(nodes) > 0 {
		return "", fmt.Errorf("nodes %v have old copies of their data directories, and no other member knows of a leader: start them with their newest data directories, or if those are lost, run quorate consensus recover on a voter", nodes)
	}
	if s.any(is(current)) && !s.any(is(foreign)) {
		return "", errors.New("no member of the metadata log knows of a leader")
	}
	return "", s.unanswered()
}

// hasCluster reports whether a peer shows that a cluster exists.
func hasCluster(r reply) bool {
	return r.state.answered() && (r.hello.Replica != 0 || r.hello.FounderDirs != nil)
}

// findBootstrapRecord returns the peers' bootstrap record if an empty founder may start under it. The record must list this
// directory for the node, or no directory. In the second case, the node still has to claim its replica.
func (s situation) findBootstrapRecord() (bootstrapRecord, error) {
	var open *bootstrapRecord
	known, listed := false, true
	for _, r := range s.replies {
		if !hasCluster(r) {
			continue
		}
		holder, founder := r.hello.FounderDirs[s.self.Node]
		switch {
		case r.hello.Cluster != s.self.Cluster:
			return bootstrapRecord{}, refusal("cluster/peers has nodes of cluster %q, but cluster/id is %q: correct one of them", r.hello.Cluster, s.self.Cluster)
		case holder == s.self.Directory:
			return bootstrapRecord{r.hello.Founding, r.hello.FounderDirs}, nil
		case holder != uuid.Nil || r.hello.Seen.Replica != 0:
			known = true
		case founder:
			open = &bootstrapRecord{r.hello.Founding, r.hello.FounderDirs}
		case r.hello.FounderDirs != nil:
			listed = false
		}
	}
	switch {
	case !known && open != nil:
		return *open, nil
	case !known && !listed:
		return bootstrapRecord{}, refusal("cluster %q is already running, and node %d is not one of its founders: set cluster/join: true", s.self.Cluster, s.self.Node)
	}
	return bootstrapRecord{}, replicaTaken(s.self)
}

func replicaTaken(self hello) error {
	return refusal("node %d has no data here, but cluster %q exists: the node's replica of the metadata log may have voted, and must not start over without its log. If the data is lost, set cluster/join: true to bring the node back with a new replica, which copies what the other nodes have; otherwise mount it, or set node/data_dir to its location", self.Node, self.Cluster)
}

// mayFound decides whether an empty founder may propose a new cluster, and returns the founders that are present. Call it
// only if no peer has a cluster. Set needsAll if an absent founder is likely to have one.
func (s situation) mayFound(needsAll bool) (present []int32, err error) {
	founders := s.self.Founders
	present = append(s.nodes(func(r reply) bool {
		return r.state == empty && r.hello.Cluster == s.self.Cluster && slices.Equal(r.hello.Founders, founders)
	}), s.self.Node)
	absent := s.any(func(r reply) bool { return !r.state.answered() })
	wait := timedWaitError{error: s.unanswered()}
	switch {
	case 2*len(present) <= len(founders) && !absent:
		return nil, fmt.Errorf("only nodes %v would found this cluster: give nodes %v the same cluster/id and cluster/peers, without cluster/join", present, founders)
	case 2*len(present) <= len(founders):
		return nil, fmt.Errorf("this data directory is empty, and a new cluster needs a majority of nodes %v: %w", founders, wait.error)
	case absent && needsAll:
		return nil, fmt.Errorf("this data directory is empty, and an absent founder may have the cluster: %w", wait.error)
	case s.any(func(r reply) bool { return r.state == unasked || isUnreachable(r.err) }):
		wait.limit = s.waits.unreachable
	case absent:
		wait.limit = s.waits.straggler
	default:
		wait.error = errNoAgreement
	}
	if slices.Min(present) != s.self.Node { // competing proposals are safe, but slow
		wait.limit += s.waits.straggler
	}
	return present, wait
}

func isUnreachable(err error) bool {
	_, unresolved := errors.AsType[*net.DNSError](err)
	network, ok := errors.AsType[net.Error](err)
	return unresolved || ok && network.Timeout() || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}
