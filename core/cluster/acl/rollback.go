package acl

import "slices"

// Rollback says how much of an earlier state of its own users and ACLs a cluster takes back in a restore. With the zero
// value, no client gains access.
type Rollback struct {
	All bool
	// Users are names without UserPrefix. Their passwords and ACLs are taken back.
	Users []string
}

// Covers reports whether the operator has asked for a principal's earlier access.
func (r Rollback) Covers(principal string) bool {
	return r.All || slices.ContainsFunc(r.Users, func(name string) bool { return UserPrefix+name == principal })
}

// IsZero reports whether the operator has asked for nothing.
func (r Rollback) IsZero() bool { return !r.All && len(r.Users) == 0 }
