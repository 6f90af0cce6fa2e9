package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// authorizationRule only warns, because the brokers also differ during the rolling restart that changes these settings.
const authorizationRule = "same-authorization"

// sameAuthorization names the brokers that decide requests differently. The controller trusts the broker that forwards a
// request, so the most permissive one decides who may change the whole cluster.
func sameAuthorization(f Facts) (problems []string) {
	enabled, allowIfNoACL, superUsers := map[bool][]int32{}, map[bool][]int32{}, map[string][]int32{}
	for _, id := range slices.Sorted(maps.Keys(f.Evidence.Views)) {
		a := f.Evidence.Views[id].Authorization
		if a == nil {
			continue
		}
		enabled[a.Enabled] = append(enabled[a.Enabled], id)
		if a.Enabled { // otherwise the other settings have no effect
			allowIfNoACL[a.AllowIfNoACL] = append(allowIfNoACL[a.AllowIfNoACL], id)
			superUsers[a.SuperUsers] = append(superUsers[a.SuperUsers], id)
		}
	}
	if len(enabled) > 1 {
		problems = append(problems, ofBrokers(enabled[false], "any client of %s may do everything in the cluster: set authorizer.enable there too, and restart"))
	}
	return slices.Concat(problems, differing("allow.everyone.if.no.acl.found", allowIfNoACL), differing("super.users", superUsers))
}

// differing returns a problem if the brokers, which are grouped by their value of a setting, form several groups.
func differing[V comparable](setting string, brokers map[V][]int32) []string {
	if len(brokers) < 2 {
		return nil
	}
	var groups []string
	for _, g := range brokers {
		groups = append(groups, ids(g))
	}
	slices.Sort(groups)
	return []string{fmt.Sprintf("%s differs between brokers %s: give all the same value, and restart those that change", setting, strings.Join(groups, " and "))}
}
