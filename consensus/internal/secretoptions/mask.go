package secretoptions

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// Hidden is shown in place of a secret.
const Hidden = "(hidden)"

// Mask returns a copy of options that may be shown.
func (s Schema) Mask(options map[string]any) map[string]any {
	if options == nil {
		return nil
	}
	shown := make(map[string]any, len(options))
	for name, value := range options {
		switch _, isFile := s.fileOf(name); {
		case isFile:
			shown[name] = value
		case s.stray(name):
			shown[name] = Hidden
		default:
			shown[name] = s.Property(name).mask(value)
		}
	}
	return shown
}

func (s Schema) mask(value any) any {
	if s.Secret() {
		return Hidden
	}
	switch value := value.(type) {
	case map[string]any:
		return s.Mask(value)
	case []any:
		shown := make([]any, len(value))
		for i, item := range value {
			shown[i] = s.items().mask(item)
		}
		return shown
	}
	return value
}

// MaskJSON is like Mask, for options in JSON. It returns them unchanged if they have nothing to hide.
func (s Schema) MaskJSON(options string) string {
	given := decode([]byte(options))
	if given == nil && options != "" {
		return Hidden
	}
	shown := s.Mask(given)
	if reflect.DeepEqual(shown, given) {
		return options
	}
	return string(encode(shown))
}

// decode returns nil unless options are a JSON object. Numbers keep their digits.
func decode(options []byte) (all map[string]any) {
	decoder := json.NewDecoder(bytes.NewReader(options))
	decoder.UseNumber()
	if decoder.Decode(&all) != nil {
		return nil
	}
	return all
}

func encode(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // the value is a string, or was decoded from JSON
	}
	return text
}
