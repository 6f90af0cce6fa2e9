package humanize

import (
	"cmp"
	"strings"
)

// Backend returns what to call a consensus backend, given its name in the cluster and the name that its plugin reports,
// if that is known. The cluster calls a plugin without a section of its own external, or external+PLUGIN after a switch
// from another, but the operator has chosen neither name.
func Backend(name, plugin string) string {
	section, marked, _ := strings.Cut(name, "+")
	if section != "external" {
		return name
	}
	return cmp.Or(plugin, marked, name)
}
