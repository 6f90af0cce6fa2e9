// Package secretoptions handles the options that a plugin's JSON Schema marks with "writeOnly": true or "format": "password".
// It reads them from files, masks them in options that are shown, and removes them from what the plugin says.
package secretoptions

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// Schema is the part of a JSON Schema that applies to one value. The zero Schema has no secrets.
type Schema struct {
	root  map[string]any
	parts []map[string]any // all alternatives: a value is secret if any of them says so
}

// Parse reads the schema of a plugin's options. A schema is optional, so anything but a JSON object declares nothing.
func Parse(schema json.RawMessage) Schema {
	var s Schema
	if json.Unmarshal(schema, &s.root) != nil {
		return Schema{}
	}
	s.add(s.root, map[string]bool{})
	return s
}

// add adds a schema or a list of them, with those that they refer to. followed ends cycles of references.
func (s *Schema) add(schema any, followed map[string]bool) {
	switch schema := schema.(type) {
	case []any:
		for _, one := range schema {
			s.add(one, followed)
		}
	case map[string]any:
		s.parts = append(s.parts, schema)
		for _, keyword := range []string{"allOf", "anyOf", "oneOf", "then", "else"} {
			s.add(schema[keyword], followed)
		}
		if ref, ok := schema["$ref"].(string); ok && !followed[ref] {
			followed[ref] = true
			target := s.root
			for _, name := range strings.Split(ref, "/")[1:] {
				target = object(target[strings.NewReplacer("~1", "/", "~0", "~").Replace(name)])
			}
			s.add(target, followed)
		}
	}
}

// object returns nil unless v is a JSON object.
func object(v any) map[string]any {
	if m, ok := v.(map[string]any); ok {
		return m
	}
	return nil
}

// Property returns the schema of a member of an object.
func (s Schema) Property(name string) Schema {
	child, followed := Schema{root: s.root}, map[string]bool{}
	for _, part := range s.parts {
		own, declared := object(part["properties"])[name]
		child.add(own, followed)
		for pattern, schema := range object(part["patternProperties"]) {
			if matches, err := regexp.MatchString(pattern, name); matches || err != nil { // Go lacks some of ECMAScript's syntax
				child.add(schema, followed)
				declared = true
			}
		}
		if !declared {
			child.add(part["additionalProperties"], followed)
		}
	}
	return child
}

// items returns the schema of the items of a list.
func (s Schema) items() Schema {
	child := Schema{root: s.root}
	for _, part := range s.parts {
		child.add([]any{part["items"], part["prefixItems"]}, map[string]bool{})
	}
	return child
}

// Secret reports whether the whole value is secret.
func (s Schema) Secret() bool { return slices.ContainsFunc(s.parts, marked) }

func marked(schema map[string]any) bool {
	return schema["writeOnly"] == any(true) || schema["format"] == "password"
}

// lists reports whether the schema has a property of exactly this name.
func (s Schema) lists(name string) bool {
	return slices.ContainsFunc(s.parts, func(part map[string]any) bool { return object(part["properties"])[name] != nil })
}

// fileOf returns the secret whose file an option names. An option that the plugin declares itself is left to it.
func (s Schema) fileOf(option string) (secret string, ok bool) {
	secret, ok = strings.CutSuffix(option, FileSuffix)
	return secret, ok && !s.lists(option) && s.Property(secret).Secret()
}

// stray reports whether an undeclared option may be a misspelt secret, or one that was meant for another plugin.
func (s Schema) stray(option string) bool {
	if s.lists(option) || len(s.Property(option).parts) > 0 {
		return false
	}
	return slices.ContainsFunc(s.parts, func(part map[string]any) bool {
		for name := range object(part["properties"]) {
			if s.Property(name).Secret() {
				return true
			}
		}
		return part["additionalProperties"] == any(false)
	})
}
