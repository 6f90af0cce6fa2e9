package health

import (
	"maps"
	"slices"
)

// authorizationRule only warns, because the listeners also differ during the rolling restart that changes them.
const authorizationRule = "same-authorization"

// sameAuthorization names the brokers on which there is a way around the logins or the ACLs.
func sameAuthorization(f Facts) (problems []string) {
	var anonymous, bypassed, turnedOff []int32
	for _, id := range slices.Sorted(maps.Keys(f.Evidence.Views)) {
		a := f.Evidence.Views[id].Authorization
		if a.Anonymous {
			anonymous = append(anonymous, id)
		}
		if a.ACLsTurnedOff {
			turnedOff = append(turnedOff, id)
		}
		if a.LoginsBypassed {
			bypassed = append(bypassed, id)
		}
	}
	if len(turnedOff) > 0 {
		problems = append(problems, ofBrokers(turnedOff, "ACLs are off, although the config file of %s turns them on: run quorate broker config unset authorizer.enable"))
	}
	if len(bypassed) > 0 {
		problems = append(problems, ofBrokers(bypassed, "clients of %s may do everything without a login: remove User:ANONYMOUS from super.users"))
	}
	if len(anonymous) > 0 && len(anonymous) < len(f.Evidence.Views) {
		problems = append(problems, ofBrokers(anonymous, "clients can connect without a login, but only to %s: give all brokers the same listeners, and restart those that change"))
	}
	return problems
}
