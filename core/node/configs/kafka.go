package configs

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"strconv"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/parse"
)

// Kafka holds the Kafka settings (see package settings) that a source set or that a development node
// chose itself. All other settings have their defaults.
type Kafka map[string]string

var kafkaType = reflect.TypeFor[Kafka]()

// Static returns the values that brokers treat as set in their file. A value chosen by Quorate is
// included only if it differs from the default.
func (c *Config) Static() metadata.Static {
	static := metadata.Static{}
	for name, value := range c.Kafka {
		s, _ := settings.Broker(name)
		if _, set := c.Origins["kafka/"+name]; set || value != s.Default {
			static[name] = value
		}
	}
	return static
}

// Values returns the effective settings of a broker configured only by this file.
func (k Kafka) Values() metadata.BrokerConfig {
	return metadata.Empty().BrokerConfig(0, metadata.Static(k))
}

// kafkaNode is the schema of the kafka section.
func kafkaNode(doc string) *node {
	n := &node{kind: section, doc: doc, children: make(map[string]*node)}
	for _, s := range settings.Brokers {
		n.children[s.Name] = &node{doc: s.Doc, value: valueOf(s), hidden: !listed(s)}
		if s.Key == "" && s.Scope == settings.Anywhere {
			n.names = append(n.names, s.Name)
		}
	}
	return n
}

// listed reports whether a setting offers a choice: it is a key of this section and has more than
// one value.
func listed(s settings.Setting) bool {
	return s.Key == "" && s.Scope == settings.Anywhere && !s.Fixed()
}

// valueOf says what a setting must look like in the file.
func valueOf(s settings.Setting) value {
	v := value{setting: &s, kind: "text"}
	switch s.Type {
	case settings.Boolean:
		v.kind = "bool"
	case settings.Short, settings.Int, settings.Long:
		v.kind = "int"
		low, high := s.Bounds()
		if low != math.MinInt64 {
			v.min = &low
		}
		v.max = &high
	case settings.String:
		if v.of = s.Words(); v.of != nil {
			v.kind = "choice"
		}
	}
	return v
}

// fitSetting returns the value that stands in for one of Kafka's, and warns if it differs or has no effect.
func (l *loader) fitSetting(key string, s settings.Setting, text string) string {
	fitted := s.Fit(text)
	switch {
	case text == s.Unset:
		return text
	case fitted != text:
		l.valueWarnings = append(l.valueWarnings, fmt.Sprintf("%s: using %s, which is Quorate's nearest value to %s", key, fitted, text))
	case s.Ignores(text):
		l.valueWarnings = append(l.valueWarnings, key+" has no effect")
	}
	return fitted
}

// parseSetting reads a value of the kafka section as Kafka does, falling back to the syntax
// of the other sections. The result is empty if the text says that the setting is not set.
func (v value) parseSetting(text string) (any, error) {
	s := *v.setting
	if s.Key != "" {
		return nil, fmt.Errorf("set %s instead", s.Key)
	}
	if s.Scope != settings.Anywhere {
		return nil, errors.New("this setting does not belong in the file; set it on the running cluster with quorate broker config set")
	}
	if text == "" && s.Type != settings.List || text == s.Unset && text != "" {
		return "", nil
	}
	text, err := parse.Setting(s.Name, text)
	if err != nil {
		return nil, err
	}
	if value, err := s.Check(text); err == nil {
		return value, nil
	}
	v.setting = nil
	plain, err := v.parse(text)
	if err != nil {
		return nil, err
	}
	parsed, err := s.Check(fmt.Sprint(plain))
	if err != nil {
		return nil, fmt.Errorf("%q is not valid: %w", text, err)
	}
	return parsed, nil
}

// setOf returns the explicit settings, layered over the loader's defaults. merged is the whole
// section, defaults included.
func (l *loader) setOf(merged Kafka) Kafka {
	k := maps.Clone(l.src.defaults().Kafka)
	if k == nil {
		k = Kafka{}
	}
	for name, value := range merged {
		if _, set := l.origins["kafka/"+name]; !set {
			continue
		}
		delete(k, name)
		if s, _ := settings.Broker(name); value != "" || s.Type == settings.List {
			k[name] = value
		}
	}
	return k
}

// addKafka adds every setting, using the default for any that are unset.
func (s *leaves) addKafka(key string, k Kafka) {
	for _, def := range settings.Brokers {
		if !listed(def) {
			continue
		}
		value, set := k[def.Name]
		if !set {
			value = cmp.Or(def.Unset, def.Default)
		}
		*s = append(*s, setting{join(key, def.Name), inFile(def, value), def.Doc})
	}
}

// inFile returns a value in its config file form.
func inFile(s settings.Setting, value string) any {
	switch s.Type {
	case settings.Boolean:
		return value == "true"
	case settings.Short, settings.Int, settings.Long:
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			return n
		}
		return nil
	case settings.Double:
		if f, err := strconv.ParseFloat(value, 64); err == nil {
			return f
		}
	}
	return value
}
