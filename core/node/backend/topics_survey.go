package backend

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// maxPluginName bounds the name that a plugin gets into the metadata. Topics call one with a longer name by its section.
const maxPluginName = 249

// candidate is a backend that may replicate topics on this node. The addresses of its definition are those for topics.
type candidate struct {
	definition
	offer metadata.Offer
	// removed reports that only the data directory defines the backend. It runs for its data, but is not offered.
	removed bool
	// optionsError is set if the build which wrote its data is fine, and only refuses the configured options.
	optionsError error
	// hasTopics reports that the data directory has logs of the backend.
	hasTopics bool
	// unlaunchable is why it cannot even run for its data.
	unlaunchable error
	// mayHeal reports that the offer may become valid without a change of the config file.
	mayHeal bool
	// answer is nil unless the backend has described itself.
	answer *answer
}

// answer is what a backend has said about itself and its options.
type answer struct {
	asked       definition
	options     map[string]any // those of asked that are meant for it
	plugin      consensus.Description
	diagnostics []consensus.Diagnostic
}

// survey finds out which backends can replicate topics on a node.
type survey struct {
	cfg     configs.Config
	builtIn map[string]func() consensus.Backend
	// earlier is the result of the previous survey, whose ports and answers are kept.
	earlier map[string]candidate
	// sockets names the folder of run/ for the plugins that are queried. Empty means "survey".
	sockets string
	// outside reports that the survey does not run in the node, which owns that folder.
	outside bool
	// only, if set, names the one backend to query, so that another which hangs costs no time.
	only string
}

// run returns the candidates by their names in quorate.replication. It briefly starts each plugin that is new or has
// changed.
func (s survey) run(ctx context.Context) (map[string]candidate, error) {
	all, known, err := s.candidates()
	if err != nil {
		return nil, err
	}
	for name, c := range all {
		c.offer.Backend = name
		wanted := s.only == "" || s.only == name
		if wanted && !c.removed {
			if err := s.examine(ctx, &c, known[name]); err != nil {
				c.offer.Unable = err.Error()
			}
		}
		if plugin := settings.Fold(c.Plugin); !namesSection(all, plugin) && len(plugin) <= maxPluginName {
			c.offer.Plugin = plugin
		}
		c.hasTopics = s.hasGroups(name)
		all[name] = c
	}
	return all, ctx.Err()
}

// candidates returns the candidates with their ports but without offers, and the definitions that their data was
// written with. It starts nothing.
func (s survey) candidates() (all map[string]candidate, known map[string]definition, _ error) {
	stored, err := datadir.TopicBackendsOf(s.cfg.Node.DataDir)
	if err != nil {
		return nil, nil, err
	}
	all, known = map[string]candidate{}, map[string]definition{}
	for name, section := range s.cfg.TopicBackends() {
		d, err := fromFile(s.cfg, backendswitch.Generation{Backend: section})
		own := s.cfg.Consensus.Backends[section].Topics
		d.Listen, d.Advertise, d.PortOffset = own.Listen, own.Advertise, s.earlier[name].PortOffset
		all[name] = candidate{definition: d, unlaunchable: err}
	}
	for _, name := range stored {
		c, defined := all[name]
		remembered, err := s.remembered(name)
		switch {
		case err != nil:
			c.removed, c.unlaunchable, c.mayHeal = !defined, err, true
		case len(remembered) == 0:
			continue
		case defined:
			known[name] = remembered[0]
			c.definition = c.completed(remembered[0], s.cfg)
			c.PortOffset = remembered[0].PortOffset
		default:
			c = candidate{definition: remembered[0], removed: true}
		}
		all[name] = c
	}
	assignPorts(all)
	return all, known, nil
}

func (s survey) remembered(name string) (definitions, error) {
	dir, err := datadir.TopicsDirOf(s.cfg.Node.DataDir, name)
	if err != nil {
		return nil, err
	}
	return readDefinitions(dir.Definition())
}

// namesSection reports whether the config file gives a name to a backend, which is then what topics mean by it.
func namesSection(all map[string]candidate, name string) bool {
	c, ok := all[name]
	return ok && !c.removed
}

// hasGroups reports whether the data directory has logs of a backend. What cannot be read is reported by its launch.
func (s survey) hasGroups(name string) bool {
	dir, err := datadir.TopicsDirOf(s.cfg.Node.DataDir, name)
	if err != nil {
		return false
	}
	groups, _ := dir.GroupIDs()
	return len(groups) > 0
}

// assignPorts gives a default port to the candidates that have none yet and need one.
func assignPorts(all map[string]candidate) {
	var taken []int
	for _, c := range all {
		taken = append(taken, c.PortOffset)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if c := all[name]; c.PortOffset == 0 && c.Listen == "" && c.Advertise == "" {
			c.PortOffset = configs.TopicsPortOffset(c.Backend, taken)
			all[name], taken = c, append(taken, c.PortOffset)
		}
	}
}

// examine completes c's offer, or returns why it cannot replicate topics. known is the definition that its data was
// written with, if it has any.
func (s survey) examine(ctx context.Context, c *candidate, known definition) error {
	if c.unlaunchable != nil {
		return c.unlaunchable
	}
	peer, portErr := c.topicsPeer(s.cfg)
	if portErr == nil {
		c.offer.Address = peer.Advertise
	}
	var err error
	if c.answer, err = s.ask(ctx, c.definition, s.earlier[c.offer.Backend].answer); err == nil {
		err = c.answer.check(s.cfg, known.Plugin)
	}
	c.mayHeal = c.answer == nil || c.answer.blamesFile()
	if c.answer != nil && known.External.equal(c.External) {
		c.optionsError = err
	}
	if err != nil {
		if resolve(known, c.definition, false) == noBuild {
			c.unlaunchable = err
		} else if known.Backend != "" { // the topics need it to return to in-sync replicas
			c.External, c.Options, c.Plugin = known.External, known.Options, known.Plugin
		}
		return err
	}
	plugin := c.answer.plugin
	c.Options, c.Plugin, c.offer.MaxGroups = c.answer.options, plugin.Backend, int32(min(plugin.Limits.MaxGroups, math.MaxInt32))
	c.offer.MaxMembers = int32(min(plugin.Limits.MaxMembers, math.MaxInt32))
	return cmp.Or(plugin.CheckTopics(), portErr)
}

// redefine returns how to restart the plugin of a backend that runs for topics.
func (s survey) redefine(ctx context.Context, name string, running definition) (definition, error) {
	all, _, err := s.candidates()
	c, ok := all[name]
	unchanged := c.External.equal(running.External) && reflect.DeepEqual(c.Options, running.Options)
	if err != nil || !ok || c.removed || unchanged {
		return running, err
	}
	_ = s.examine(ctx, &c, running) // a plugin that is not offered still runs for its topics
	return c.definition, c.unlaunchable
}

// ask queries a built-in backend in this process if it can, and any other in a temporary one. It returns earlier, which
// may be nil, if that answers the same question.
func (s survey) ask(ctx context.Context, d definition, earlier *answer) (_ *answer, err error) {
	if earlier != nil && !earlier.blamesFile() && earlier.asked.External.equal(d.External) && reflect.DeepEqual(earlier.asked.Options, d.Options) {
		return earlier, nil
	}
	a := &answer{asked: d}
	if newBackend, ok := s.builtIn[d.Backend]; ok {
		var spec host.Spec
		spec, err = processSpec(s.cfg, d)
		backend := newBackend()
		a.plugin, a.diagnostics = backend.Describe(), backend.Validate(spec.Start.Options)
	} else {
		p := prober{cfg: s.cfg, runDir: filepath.Join(s.cfg.Node.DataDir, "run", cmp.Or(s.sockets, "survey"))}
		if s.outside {
			p.runDir = ""
		}
		a.plugin, a.diagnostics, err = p.describe(ctx, &d)
	}
	if err != nil {
		return nil, err
	}
	a.options = d.Options
	return a, nil
}

// check returns why the backend cannot run as it was asked. stored is the plugin whose data it would get, or "".
func (a *answer) check(cfg configs.Config, stored string) error {
	if stored != "" && a.plugin.Backend != stored {
		return otherPlugin(a.asked.Backend, a.plugin.Backend, stored)
	}
	return refusal(cfg, a.asked.Backend, a.diagnostics)
}

func otherPlugin(backend, found, stored string) error {
	return fmt.Errorf("%s is now the plugin %q, but this node still has topics on %q", configs.ExternalKey(backend), found, stored)
}

// topicsPeer returns the listener of a definition for topics.
func (d definition) topicsPeer(cfg configs.Config) (configs.Peer, error) {
	return cfg.TopicsPeerOf(d.Backend, d.section().Peer, d.PortOffset)
}
