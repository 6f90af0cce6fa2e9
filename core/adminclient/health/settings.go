package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
)

// settingsRule only warns, because the files also differ during the rolling restart that changes them.
const settingsRule = "settings-agreed"

// settingsAgreed names the changes of cluster settings that wait, and the brokers that they wait for.
func settingsAgreed(f Facts) (problems []string) {
	var newest diagnosis.View
	for _, id := range slices.Sorted(maps.Keys(f.Evidence.Views)) {
		if v := f.Evidence.Views[id]; v.Settings != nil && v.Index >= newest.Index {
			newest = v
		}
	}
	if newest.Settings == nil {
		return nil
	}
	for _, d := range newest.Settings.Disputes {
		problems = append(problems, describeDispute(d))
	}
	if unreported := newest.Settings.Unreported; len(unreported) > 0 {
		problems = append(problems, ofBrokers(unreported, "the defaults for retention and compaction delete nothing until the config file of %s is known: "+
			"start or upgrade what is down or old, and remove what is permanently gone"))
	}
	return problems
}

func describeDispute(d diagnosis.Dispute) string {
	var parties []string
	for _, p := range d.Parties {
		value := cmp.Or(p.Value, "none")
		switch {
		case d.Hidden && p.Prevails:
			value = "that value"
		case d.Hidden:
			value = "another"
		}
		parties = append(parties, value+ofBrokers(p.Brokers, " on %s")+when(p.Own, " (set with --broker)"))
	}
	state := "stays " + cmp.Or(d.InEffect, "unset")
	switch {
	case d.Hidden && d.Agreed:
		state = "keeps its value"
	case d.Hidden:
		state = "has the safest value"
	case !d.Agreed:
		state = "has the safest value, " + cmp.Or(d.InEffect, "none") + ","
	}
	return fmt.Sprintf("%s %s until all nodes agree: it is %s; correct the config files and restart those nodes, or use quorate broker config set",
		d.Setting, state, strings.Join(parties, ", and "))
}
