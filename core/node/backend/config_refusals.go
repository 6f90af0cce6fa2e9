package backend

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// refusals remembers why the configuration that is in effect differs from the file that was last reloaded. It is safe for
// concurrent use.
type refusals struct {
	mu   sync.Mutex
	file error
	// plugins holds, by label, why plugins keep their old options.
	plugins map[string]error
}

// ofFile records the outcome of a reading of the file.
func (r *refusals) ofFile(why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.file = why
}

// ofPlugin records why a plugin keeps its options. nil means that it no longer does.
func (r *refusals) ofPlugin(label string, why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if why == nil {
		delete(r.plugins, label)
		return
	}
	if r.plugins == nil {
		r.plugins = map[string]error{}
	}
	r.plugins[label] = why
}

// String returns one reason in one line, or "". The file comes first, because no plugin has seen its options.
func (r *refusals) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var text string
	switch {
	case r.file != nil:
		text = r.file.Error()
	case len(r.plugins) > 0:
		label := slices.Min(slices.Collect(maps.Keys(r.plugins)))
		text = r.plugins[label].Error()
	}
	return strings.Join(strings.Fields(text), " ")
}
