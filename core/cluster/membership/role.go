package membership

import (
	"maps"
	"slices"
)

// Role is what a joining node asks to be.
type Role string

// The roles. The empty one is Auto.
const (
	Auto     Role = "auto"     // a voter while there are fewer than five, else an observer
	Voter    Role = "voter"    // a voter, however many there are
	Observer Role = "observer" // an observer that only an operator promotes
)

// maxFounders is the size of the largest new cluster in which every node is a founder. All built-in backends support that
// many members.
const maxFounders = 7

// Founders returns the sorted ids of the peers that found a new cluster. With more than maxFounders peers, the five
// lowest ids are the founders, and the others join them.
func Founders(peers map[int32]string) []int32 {
	ids := slices.Sorted(maps.Keys(peers))
	if len(ids) > maxFounders {
		return ids[:maxVoters]
	}
	return ids
}
