package records

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/adminclient/schemas"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// registryPatience is how long a read waits for the schemas of its keys, and for those of its values.
const registryPatience = 2 * time.Second

// formats says how to show keys and values. Each is one of formatChoices; anything else counts as automatic.
type formats struct{ Key, Value string }

// choice is an option of a list.
type choice struct{ Value, Text string }

func formatChoices() []choice {
	return []choice{{"auto", "Automatic"}, {"text", "Text"}, {"hex", "Hex"}, {"integer", "Integer"}, {"protobuf", "Protobuf fields"}, {"schema", "By schema id"}}
}

// formatsOf reads the parameters key-as and value-as. as stands for both.
func formatsOf(r *frame.Request) formats {
	read := func(name string) string {
		as := r.Value(name)
		if as == "" {
			as = r.Value("as")
		}
		if as == "auto" {
			return ""
		}
		return as
	}
	return formats{read("key-as"), read("value-as")}
}

// Link returns an address with the formats.
func (f formats) Link(address string) string {
	return frame.Query(address, "key-as", f.Key, "value-as", f.Value)
}

// With is like Link, with another format for the key or the value.
func (f formats) With(address, part, as string) string {
	if as == "auto" {
		as = ""
	}
	return frame.Query(f.Link(address), part+"-as", as)
}

// Headers returns how to show the values of headers.
func (f formats) Headers() string {
	if f.Value == "text" || f.Value == "hex" {
		return f.Value
	}
	return ""
}

// decode makes a reader decode its records.
func (s *section) decode(reader *records.Reader, f formats) {
	format := func(as string) schemas.Format {
		switch chosen := schemas.Format(as); {
		case chosen == schemas.Integer, chosen == schemas.Protobuf, chosen == schemas.Schema:
			return chosen
		case as == "text", as == "hex", settings.IsInternalTopic(reader.Scope.Topic): // whose records begin like schema ids
			return schemas.Raw
		}
		return schemas.Auto
	}
	reader.DecodeWith(schemas.NewDecoder(s.registry, schemas.Formats{Key: format(f.Key), Value: format(f.Value)}, registryPatience))
}

// reason words why a key or a value is not decoded, or returns "".
func reason(f schemas.Form) string {
	switch {
	case f.Problem == nil:
		return ""
	case errors.Is(f.Problem, schemas.ErrNoRegistry):
		return f.Problem.Error() + "; set admin/console/schema_registry/url on this node"
	}
	return f.Problem.Error()
}

// maxReasons bounds the reasons that a list names. Each record has its own.
const maxReasons = 3

// reasons collects why records are not decoded, or are ambiguous.
type reasons []string

func (all *reasons) add(key, value schemas.Form) {
	for i, f := range [...]schemas.Form{key, value} {
		part, line := [...]string{"key", "value"}[i], ""
		switch {
		case len(*all) == maxReasons:
		case f.Problem != nil:
			line = fmt.Sprintf("a %s is not decoded: %s", part, reason(f))
		case f.Doubt != "":
			line = fmt.Sprintf("a %s is ambiguous: %s", part, f.Doubt)
		}
		if line != "" && !slices.Contains(*all, line) {
			*all = append(*all, line)
		}
	}
}

// forSearch words the reasons as notes of a search.
func (all *reasons) forSearch() (notes []string) {
	for _, line := range *all {
		notes = append(notes, "the search may miss some, because "+frame.Visible(line))
	}
	return notes
}
