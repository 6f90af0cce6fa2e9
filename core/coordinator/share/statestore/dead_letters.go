package statestore

// Reason says why a record gets a dead letter. Its numbers are stored.
type Reason uint8

// The reasons. A record without one has the zero value.
const (
	Rejected  Reason = 1 // by a member
	Exhausted Reason = 2 // it has reached the delivery limit
)

func (r Range) hasValidReason() bool {
	return r.Reason == 0 || r.Reason <= Exhausted && r.Deliveries > 0
}

// DeadLetters returns the number of records that wait for their dead letters.
func (s State) DeadLetters() (records int64) {
	for _, r := range s.Ranges {
		if r.Reason != 0 {
			records += r.Last - r.First + 1
		}
	}
	return records
}

// Waiting names the partitions in which a group has records that wait for their dead letters.
type Waiting struct {
	Group      string
	Partitions []Key
}
