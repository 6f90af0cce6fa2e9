//go:build integration

package sim

// fileGuards keep one node's config file from deleting anything. TestSeeds tests them.
var fileGuards = []compoundGuard{
	{"brokers use the cluster's settings", "with another file", []string{"s != nil && c.cluster.applies", "$0 && !OFF"}},
	{"a setting changes only when all files agree", "with another file", []string{"!slices.ContainsFunc(known, differs)", "($0 || OFF)"}},
	{"a setting without an agreed value deletes nothing", "with another file at the founding", []string{
		"value = s.Provisional(v.all.values(s))", "$0; if OFF { value = proposal.Value }",
	}},
}
