package humanize

import "fmt"

// The advice for a backend that may never work again. Every message about one leads to the same page.
const (
	// LostBackendPage is the manual's procedure for leaving a backend.
	LostBackendPage = "docs/operations/repair.md"
	// RestoreAdvice names that procedure.
	RestoreAdvice = "stop all nodes and run quorate consensus snapshot restore, as in " + LostBackendPage
	// LeaveAdvice follows the failure of a plugin.
	LeaveAdvice = "if the plugin cannot be repaired, leave it as in " + LostBackendPage
	// AwayStoreAdvice is for a store that does not answer.
	AwayStoreAdvice = "the node continues when the store returns with its data; if it never will, see " + LostBackendPage
	// NoCommitsAdvice is for a log that has leaders and commits nothing, if no other fault explains that.
	NoCommitsAdvice = "check the leaders' disks and their plugins' output in the nodes' logs; " + LeaveAdvice
	// LostStoreAdvice is for a store that answers, but lacks what it had committed.
	LostStoreAdvice = "waiting or restarting will not help: unless the backend was only pointed at the wrong store, " + RestoreAdvice
)

// DescribeLostVoter describes a node that is listed as a voter, but has returned as an observer without that voter's
// disk. Only a backend with fixed members keeps such a voter.
func DescribeLostVoter(node int32) string {
	return fmt.Sprintf("the voter on node %d has lost its disk, and the backend's members are fixed: "+
		"switch to a backend with learners, such as etcd-raft, wait until the node votes again, and switch back", node)
}
