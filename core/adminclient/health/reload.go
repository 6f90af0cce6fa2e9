package health

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/adminclient/switchstatus"
)

// reloadRule only warns, because the node continues with the configuration that it had.
const reloadRule = "config-reloaded"

// configReloaded names the nodes whose config files are not in effect.
func configReloaded(f Facts) []string {
	refused := switchstatus.RefusedReloads{}
	waiting := map[string][]int32{} // by their keys
	var unusable []int32
	for _, id := range slices.Sorted(maps.Keys(f.Evidence.Views)) {
		view := f.Evidence.Views[id]
		refused[id] = view.RefusedReload
		switch edits := view.FileEdits; {
		case edits == nil:
		case !edits.Unusable:
			keys := strings.Join(edits.Keys, ", ")
			waiting[keys] = append(waiting[keys], id)
		case view.RefusedReload == "":
			unusable = append(unusable, id)
		}
	}
	problems := refused.Lines()
	for _, keys := range slices.Sorted(maps.Keys(waiting)) {
		problems = append(problems, ofBrokers(waiting[keys], "the config file of %s has changes that wait for a restart: ")+keys)
	}
	if len(unusable) > 0 {
		problems = append(problems, ofBrokers(unusable, "the config file of %s has changed, and would be refused at the next start: run quorate config validate on it"))
	}
	return problems
}
