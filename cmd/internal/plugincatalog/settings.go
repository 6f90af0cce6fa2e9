package plugincatalog

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus/host"
)

// Setting is one of a backend's own settings, as its JSON Schema describes it.
type Setting struct {
	Name    string `json:"name"`
	Type    string `json:"type"`
	Default any    `json:"default,omitempty"`
	Range   string `json:"range,omitempty"`
	Meaning string `json:"meaning,omitempty"`
	Secret  bool   `json:"secret,omitempty"`
}

// schemaProperty is the part of JSON Schema that a table has room for.
type schemaProperty struct {
	Type        any         `json:"type"` // a name, or a list of them
	Description string      `json:"description"`
	Default     any         `json:"default"`
	Enum        []any       `json:"enum"`
	Minimum     json.Number `json:"minimum"`
	Maximum     json.Number `json:"maximum"`
	Format      any         `json:"format"`
	Shortest    any         `json:"formatMinimum"`
	Longest     any         `json:"formatMaximum"`
}

// SettingsOf returns the settings in a schema, sorted by name. Without a schema the list is empty.
func SettingsOf(schema json.RawMessage) ([]Setting, error) {
	settings := []Setting{}
	if len(schema) == 0 {
		return settings, nil
	}
	var object struct {
		Properties map[string]schemaProperty `json:"properties"`
	}
	decoder := json.NewDecoder(strings.NewReader(string(schema)))
	decoder.UseNumber() // 67108864 must not become 6.7108864e+07
	if err := decoder.Decode(&object); err != nil {
		return nil, err
	}
	secrets := host.SecretsOf(schema)
	for _, name := range slices.Sorted(maps.Keys(object.Properties)) {
		p := object.Properties[name]
		if p.Default != nil {
			p.Default = secrets.Mask(map[string]any{name: p.Default})[name]
		}
		settings = append(settings, Setting{
			Name: name, Type: p.typeName(), Default: p.Default, Range: p.allowed(), Meaning: p.Description, Secret: secrets.Has(name),
		})
	}
	return settings, nil
}

func (p schemaProperty) typeName() string {
	if p.Format == "go-duration" {
		return "duration"
	}
	switch t := p.Type.(type) {
	case string:
		return t
	case []any:
		var names []string
		for _, name := range t {
			names = append(names, fmt.Sprint(name))
		}
		return strings.Join(names, " or ")
	default:
		return "any"
	}
}

// allowed describes the schema's constraints on a value, other than its type.
func (p schemaProperty) allowed() string {
	switch {
	case len(p.Enum) > 0:
		var values []string
		for _, v := range p.Enum {
			values = append(values, fmt.Sprint(v))
		}
		return strings.Join(values, ", ")
	case p.Shortest != nil && p.Longest != nil:
		return fmt.Sprintf("%v to %v", p.Shortest, p.Longest)
	case p.Minimum != "" && p.Maximum != "":
		return fmt.Sprintf("%s to %s", p.Minimum, p.Maximum)
	case p.Minimum != "":
		return fmt.Sprintf("%s or more", p.Minimum)
	case p.Maximum != "":
		return fmt.Sprintf("%s or less", p.Maximum)
	default:
		return ""
	}
}
