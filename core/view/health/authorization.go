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
	anonymous, deletes := map[bool][]int32{}, map[bool][]int32{}
	var bypassed []int32
	for _, id := range slices.Sorted(maps.Keys(f.Evidence.Views)) {
		a := f.Evidence.Views[id].Authorization
		enabled[a.Enabled] = append(enabled[a.Enabled], id)
		anonymous[a.Anonymous] = append(anonymous[a.Anonymous], id)
		deletes[a.DeletesTopics] = append(deletes[a.DeletesTopics], id)
		if a.LoginsBypassed {
			bypassed = append(bypassed, id)
		}
		if a.Enabled { // otherwise the other settings have no effect
			allowIfNoACL[a.AllowIfNoACL] = append(allowIfNoACL[a.AllowIfNoACL], id)
			superUsers[a.SuperUsers] = append(superUsers[a.SuperUsers], id)
		}
	}
	if len(enabled) > 1 {
		problems = append(problems, ofBrokers(enabled[false], "any client of %s may do everything in the cluster: set authorizer.enable there too, and restart"))
	}
	if len(bypassed) > 0 {
		problems = append(problems, ofBrokers(bypassed, "clients of %s may do everything without a login: remove User:ANONYMOUS from super.users, and restart"))
	}
	if len(anonymous) > 1 {
		problems = append(problems, ofBrokers(anonymous[true], "clients can connect without a login, but only to %s: give all brokers the same listeners, and restart those that change"))
	}
	return slices.Concat(problems, differing("allow.everyone.if.no.acl.found", allowIfNoACL), differing("super.users", superUsers), differing("delete.topic.enable", deletes))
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
