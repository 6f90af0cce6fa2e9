package group

// state is a classic group's lifecycle state. Other kinds share some of the names.
type state int8

const (
	// empty groups have no members; they may have offsets.
	empty state = iota
	// preparing groups wait for their members to join again.
	preparing
	// completing groups wait for the leader's assignment.
	completing
	// stable groups have an assignment that is in the log.
	stable
	// dead is how a group that does not exist is described.
	dead
)

var stateNames = [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead"}

// String returns Kafka's name.
func (s state) String() string { return stateNames[s] }
