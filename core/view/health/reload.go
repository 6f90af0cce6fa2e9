package health

import "github.com/quorate/quorate/core/view/switching"

// reloadRule only warns, because the node continues with the configuration that it had.
const reloadRule = "config-reloaded"

func configReloaded(f Facts) []string {
	refused := switching.RefusedReloads{}
	for id, view := range f.Evidence.Views {
		refused[id] = view.RefusedReload
	}
	return refused.Lines()
}
