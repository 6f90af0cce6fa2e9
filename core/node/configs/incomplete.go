package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// choiceKey chooses the backend of the metadata log.
const choiceKey = "consensus/backend"

// NamesBackend reports whether the backend was chosen, and is not just the default.
func (c *Config) NamesBackend() bool {
	_, set := c.Origins[choiceKey]
	return set || c.Consensus.Backend != Default().Consensus.Backend
}

// TakeBackendOrigin records that the choice of backend now comes from fresh. Copies of c are not affected.
func (c *Config) TakeBackendOrigin(fresh Config) {
	c.Consensus.TypedPath = fresh.Consensus.TypedPath
	c.Origins = maps.Collect(maps.All(c.Origins))
	delete(c.Origins, choiceKey)
	if origin, set := fresh.Origins[choiceKey]; set {
		c.Origins[choiceKey] = origin
	}
}

// Readings follows the versions of a running node's config file, so that a half-written one changes no backend. Most
// beginnings of a YAML file are valid, so only an earlier version can show that the end is missing. It is not safe for
// concurrent use.
type Readings struct {
	whole Config // the last version that had its end
}

// NewReadings begins with the configuration of the start.
func NewReadings(started Config) *Readings { return &Readings{whole: started} }

// Admit returns why the next version must not take effect, or nil. running is the backend of the node's data.
func (r *Readings) Admit(fresh Config, running string) error {
	changed := Changed(r.whole, fresh)
	if r.whole.NamesBackend() && !fresh.NamesBackend() && (fresh.Consensus.Backend != running || slices.ContainsFunc(changed, definesBackend)) {
		return fmt.Errorf("the config file no longer sets %s, so it may be half written: name the backend, even if it is the default, %s", choiceKey, fresh.Consensus.Backend)
	}
	err := r.lostEnd(fresh)
	if err == nil {
		err = r.cutValue(fresh)
	}
	switch {
	case err == nil:
		r.whole = fresh
	case slices.Contains(changed, choiceKey), slices.ContainsFunc(changed, definesBackend):
		return err
	}
	return nil
}

func definesBackend(key string) bool {
	return below(key, "consensus/backends") || below(key, "consensus/external") || below(key, "consensus/options")
}

// lostEnd returns an error if the keys at the end of the file have vanished.
func (r *Readings) lostEnd(fresh Config) error {
	before, kept := r.whole.fileKeys(), 0
	for _, key := range before {
		if fresh.Origins[key].File != "" {
			kept = r.whole.Origins[key].Line
		}
	}
	for _, key := range before {
		if r.whole.Origins[key].Line > kept && !r.mayVanish(key, fresh) {
			return fmt.Errorf("the config file now ends before %s, so it may be half written: put that key back, or restart the node to remove it", key)
		}
	}
	return nil
}

// mayVanish reports whether removing a key is an ordinary part of changing backends.
func (r *Readings) mayVanish(key string, fresh Config) bool {
	chosen := fresh.Consensus.Backend
	if below(key, ExternalKey(chosen)) || below(key, SectionKey(chosen)) && chosen != r.whole.Consensus.Backend {
		was, _ := r.whole.Definition(chosen)
		is, _ := fresh.Definition(chosen)
		return was.External.SHA256 != is.External.SHA256 // another executable needs other settings
	}
	return key == choiceKey || definesBackend(key)
}

// cutValue returns an error if the file ends in the beginning of a known value, such as my-raft for my-raft-2.
func (r *Readings) cutValue(fresh Config) error {
	keys := fresh.fileKeys()
	if len(keys) == 0 {
		return nil
	}
	key := keys[len(keys)-1]
	was, is := fmt.Sprint(flatten(r.whole).layer()[key]), fmt.Sprint(flatten(fresh).layer()[key])
	known := []string{was}
	if key == choiceKey {
		known = slices.AppendSeq(known, maps.Keys(fresh.Consensus.Backends))
	}
	continues := func(value string) bool { return value != is && strings.HasPrefix(value, is) }
	if fresh.Origins[key].Unterminated && was != is && slices.ContainsFunc(known, continues) {
		return fmt.Errorf("the config file ends in the value of %s, so it may be half written: end it with a line break", key)
	}
	return nil
}

// fileKeys returns the keys whose values come from the file, in the order of their lines.
func (c *Config) fileKeys() []string {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(c.Origins)), func(key string) bool { return c.Origins[key].File == "" })
	slices.SortStableFunc(keys, func(a, b string) int { return c.Origins[a].Line - c.Origins[b].Line })
	return keys
}
