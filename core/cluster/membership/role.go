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

// maxFounders is the most nodes that all found a cluster. Every built-in backend supports as many.
const maxFounders = 7

// Founders returns the ids of the nodes that found a new cluster of peers, in order. If there are
// too many for a backend, the five lowest do, and the others join them.
func Founders(peers map[int32]string) []int32 {
	ids := slices.Sorted(maps.Keys(peers))
	if len(ids) > maxFounders {
		return ids[:maxVoters]
	}
	return ids
}
