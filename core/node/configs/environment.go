package configs

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/knadh/koanf/providers/env/v2"

	"github.com/quorate/quorate/core/node/configs/kafkaenv"
)

// envPrefix is the prefix of environment variables that set keys.
const envPrefix = "QUORATE_"

// DescribesNode reports whether an environment, in the form of os.Environ, can take the place of a config file. It must
// say who or where the node is, because people also set other keys for one run of a node that has a file.
func DescribesNode(env []string) bool {
	return InContainer(env) || slices.ContainsFunc(env, func(entry string) bool {
		section, _, _ := strings.Cut(strings.TrimPrefix(entry, envPrefix), "__")
		return IsSetting(entry) && slices.Contains([]string{"NODE", "CLUSTER", "LISTENERS"}, section)
	})
}

// IsSetting reports whether an entry of the environment, NAME=VALUE, is meant to set a key.
func IsSetting(entry string) bool {
	name, _, _ := strings.Cut(entry, "=")
	return strings.HasPrefix(name, envPrefix) && strings.Contains(name, "__") && !kafkaenv.IsServiceLink(entry)
}

// lookup returns the value of a variable. Of several entries the last counts, as it does for keys.
func lookup(env []string, name string) string {
	for _, entry := range slices.Backward(env) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}

// readEnvironment returns what the environment sets.
func (l *loader) readEnvironment() layer {
	settings := make(layer)
	provider := env.Provider("/", env.Opt{
		Prefix:      envPrefix,
		EnvironFunc: func() []string { return slices.DeleteFunc(slices.Clone(l.src.Env), kafkaenv.IsServiceLink) },
		TransformFunc: func(name, text string) (string, any) {
			l.variable(settings, name, text)
			return "", nil // collected in settings, with its type
		},
	})
	if _, err := provider.Read(); err != nil {
		l.add("", Origin{Name: "environment"}, err.Error())
	}
	return settings
}

// variable checks one environment variable.
func (l *loader) variable(into layer, name, text string) {
	at := Origin{Name: "environment variable " + name}
	if !strings.Contains(name, "__") && schema.children[strings.ToLower(strings.TrimPrefix(name, envPrefix))] == nil {
		l.notAKey(name, at)
		return
	}
	key := l.envKey(strings.Split(strings.TrimPrefix(name, envPrefix), "__"))
	l.assign(into, key, text, at, envName)
}

// notAKey handles a variable that cannot be a key, because sections have no value of their own. Other programs may use
// our prefix, but a variable that looks like a key with a missing underscore is a mistake.
func (l *loader) notAKey(name string, at Origin) {
	for _, key := range schema.keys("") {
		if strings.ReplaceAll(envName(key), "__", "_") == name {
			l.add(key, at, fmt.Sprintf("unknown key %q; did you mean %q?", name, envName(key)))
			return
		}
	}
	// A container has no other programs, and its open defaults would hide the mistake.
	if InContainer(l.src.Env) && slices.ContainsFunc(schema.names, func(section string) bool { return strings.HasPrefix(name, envName(section)+"_") }) {
		l.add("", at, "is not a key: separate its levels with two underscores, as in "+envName("listeners/0/bind"))
	}
}

// droppedByYAML matches an unquoted text of which YAML takes a part for a tag, an anchor or a comment, or whose lines it
// joins. Generated passwords and keys often look like that.
var droppedByYAML = regexp.MustCompile(`^[!&#]|^[^"'|>].*(\s#|\n)`)

// warnOfDroppedText warns if a single value is not the text that it was read from. It quotes neither.
func (l *loader) warnOfDroppedText(key, text string, read any) {
	switch read.(type) {
	case string, nil:
		if droppedByYAML.MatchString(strings.TrimSpace(text)) {
			l.valueWarnings = append(l.valueWarnings, key+": is read as YAML, which drops a part of it: put it in quotes, or a secret in a file")
		}
	}
}

// assign sets a key from a text-only source.
func (l *loader) assign(into layer, key, text string, at Origin, show func(string) string) {
	text = strings.TrimSuffix(text, "\r") // docker --env-file with a Windows file
	n := schema.find(key)
	switch {
	case n == nil:
		l.unknown(key, at, show)
	case n.kind == free:
		v, err := parseTree(text)
		if err != nil { // its text may quote a secret
			l.complain(key, at, "is not a YAML value that a backend can take: put a string in quotes")
			return
		}
		l.warnOfDroppedText(key, text, v)
		into[key], l.origins[key] = v, at
	case n.kind != leaf:
		l.complain(key, at, "is a section; set the keys in it")
	default:
		if parent, name := split(key); schema.find(parent).numbered {
			id, ok := nodeID(name)
			if !ok {
				l.complain(key, at, "its last part is not a node id (1, 2, 3 and so on)")
				return
			}
			key = join(parent, id)
		}
		l.set(into, n, key, text, at)
	}
}

// split returns a key's parent and its last part.
func split(key string) (parent, name string) {
	i := strings.LastIndex(key, "/")
	return key[:max(i, 0)], key[i+1:]
}

// envKey returns the key that the parts of a variable's name stand for. Names that the
// operator chooses keep their case, except for those of backends and sources.
func (l *loader) envKey(parts []string) string {
	key, at := "", schema
	for _, part := range parts {
		name := strings.ToLower(part)
		switch {
		case key == "consensus/backends":
			name = l.envBackend(name)
		case key == sourcesKey:
			name = l.envSection(key, name)
		case at != nil && at.kind == dictionary && !at.numbered && at.elem.kind != free:
			name = part
		case at != nil && at.kind == section:
			name = envMatch(at, name)
		}
		key = join(key, name)
		if at != nil {
			at = at.child(name)
		}
	}
	return key
}

// envBackend returns the built-in backend or the file's section that a part of a variable's name stands
// for. A variable cannot have a hyphen.
func (l *loader) envBackend(part string) string {
	if name := strings.ReplaceAll(part, "_", "-"); IsBuiltIn(name) {
		return name
	}
	return l.envSection("consensus/backends", part)
}

// envSection returns the name under which the file has a section of a dictionary, or else part.
func (l *loader) envSection(dictionary, part string) string {
	for _, key := range slices.Sorted(maps.Keys(l.sections)) {
		if parent, name := split(key); parent == dictionary && envName(name) == envName(part) {
			return name
		}
	}
	return part
}

// envMatch returns the child whose name matches, ignoring dots.
func envMatch(n *node, name string) string {
	for _, candidate := range n.names {
		if strings.ReplaceAll(candidate, ".", "_") == name {
			return candidate
		}
	}
	return name
}

// envName returns the variable that stands for a key.
func envName(key string) string {
	return envPrefix + strings.ToUpper(strings.NewReplacer("/", "__", ".", "_", "-", "_").Replace(key))
}
