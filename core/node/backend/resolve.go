package backend

import "strings"

// build is one of the two definitions that a backend with data may have.
type build int

const (
	configuredBuild build = iota // that of the config file
	rememberedBuild              // the one that last ran on the data
	noBuild
)

// resolve chooses the build that runs on a backend's data. usable means that the configured build has described itself as
// the plugin which wrote the data. Topics also require that it accepts its options, because they need a running backend
// to return to in-sync replicas.
//
//	usable  the configured executable is    result
//	yes     anywhere                        configured: an upgrade, or no change
//	no      unchanged, or at another path   remembered: the file may be meant for a switch
//	no      in place of the remembered one  none: the configuration no longer admits the old checksum
//
// TestWhichBuildRuns shows what follows for each change of the config file.
func resolve(remembered, configured definition, usable bool) build {
	was, now := remembered.External, configured.External
	overwritten := was.Path == now.Path && !strings.EqualFold(was.SHA256, now.SHA256)
	switch {
	case usable:
		return configuredBuild
	case overwritten:
		return noBuild
	}
	return rememberedBuild
}
