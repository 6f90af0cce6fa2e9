package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/configs"
)

// backendOutline is what a config file says about the files of one backend.
type backendOutline struct {
	External struct{ Path string }
	Options  map[string]any
}

// consensusOutline is the part of the section consensus that readOutlines reads.
type consensusOutline struct {
	Backend  string
	Unnamed  backendOutline `yaml:",inline"`
	Backends map[string]backendOutline
}

// section returns o in the form that configs.Load gives it.
func (o consensusOutline) section() configs.Consensus {
	c := configs.Consensus{
		Backend: o.Backend, External: configs.External{Path: o.Unnamed.External.Path}, Options: o.Unnamed.Options,
		Backends: map[string]configs.Backend{},
	}
	if configs.IsPluginPath(o.Backend) {
		c.Backend, c.External.Path = configs.ExternalBackend, o.Backend
	}
	for name, b := range o.Backends {
		c.Backends[name] = configs.Backend{External: configs.External{Path: b.External.Path}, Options: b.Options}
	}
	return c
}

// checkSwitch refuses to leave a plugin and to take away its files at once. A StatefulSet replaces a pod without waiting
// for the switch, and the switch then waits for that pod, which cannot start.
//
// It does not run the plugin, because leaving one that has failed must pass.
func checkSwitch(running, next *configs.Config) error {
	from, to := running.Consensus.Backend, next.Consensus.Backend
	if from == "" || from == to || configs.IsBuiltIn(from) {
		return nil
	}
	lacking := lackOf(from, running, next)
	if lacking == "" {
		return nil
	}
	return fmt.Errorf(`the cluster runs on %s, and the new pods would lack %s: first change only backend to %s, and wait with "quorate consensus status --wait-for %[3]s"`,
		from, lacking, to)
}

// lackOf names a file that a running backend needs and that is not here, or returns "". Like a node, it takes from the
// running configuration what the next one omits.
func lackOf(backend string, running, next *configs.Config) string {
	was, _ := running.Definition(backend)
	now, _ := next.Definition(backend)
	executable := cmp.Or(now.External.Path, was.External.Path)
	if executable == "" { // only the running image's environment has defined it
		return "that plugin"
	}
	if isMissing(executable) {
		return "its executable " + executable
	}
	for _, option := range slices.Sorted(maps.Keys(was.Options)) {
		secret, namesFile := strings.CutSuffix(option, host.SecretFileSuffix)
		_, hasFile := now.Options[option]
		_, hasValue := now.Options[secret]
		// An option that stays may name a file in the node's volume, which the hook does not mount.
		if !namesFile || hasFile || hasValue {
			continue
		}
		if path, ok := was.Options[option].(string); ok && isMissing(path) {
			return fmt.Sprintf("its %s %s", option, path)
		}
	}
	return ""
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
