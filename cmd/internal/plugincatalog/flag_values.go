package plugincatalog

import (
	"encoding/csv"
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/configs"
)

// parseArguments reads the values of --args like the key of the config file. Quotes also protect a comma, as in CSV.
func parseArguments(cmd *cobra.Command, values []string) (all []string, _ error) {
	for _, value := range values {
		if args, err := csv.NewReader(strings.NewReader(value)).Read(); err == nil && strings.Contains(value, `"`) && value[0] != '[' {
			all = append(all, args...)
			continue
		}
		args, warning, err := configs.ParseArguments(value)
		if err != nil {
			return nil, err
		}
		if warning != "" {
			cli.Warnf(cmd, "--args: %s", warning)
		}
		all = append(all, args...)
	}
	return all, nil
}

var assignment = regexp.MustCompile(`^[A-Za-z_][\w.-]*=`)

// parseEnvironment reads the values of --env. Commas separate variables only if each is followed by another NAME=.
func parseEnvironment(values []string) (map[string]string, error) {
	env := map[string]string{}
	for _, value := range values {
		entries, err := csv.NewReader(strings.NewReader(value)).Read()
		if err != nil || strings.Contains(value, "\n") || slices.ContainsFunc(entries, func(e string) bool { return !assignment.MatchString(e) }) {
			entries = []string{value}
		}
		for _, entry := range entries {
			name, content, ok := strings.Cut(entry, "=")
			if !ok || name == "" {
				return nil, errors.New("must have the form NAME=VALUE")
			}
			env[name] = content
		}
	}
	return env, nil
}

// parseOptions reads a JSON object, with the types that options from a config file have.
func parseOptions(text string) (options map[string]any, _ error) {
	if text == "" {
		return nil, nil
	}
	if err := json.Unmarshal([]byte(text), new(map[string]any)); err != nil { // a decoder would ignore what follows the object
		return nil, err
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	err := decoder.Decode(&options)
	exactNumbers(options)
	return options, err
}

// OptionValue reads the value of one option. Text that is not JSON stands for itself.
func OptionValue(text string) any {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var value any
	if !json.Valid([]byte(text)) || decoder.Decode(&value) != nil {
		return text
	}
	return exactNumbers(value)
}

// exactNumbers replaces each json.Number, which YAML would write as a string. It changes maps and lists in place.
func exactNumbers(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for name := range v {
			v[name] = exactNumbers(v[name])
		}
	case []any:
		for i := range v {
			v[i] = exactNumbers(v[i])
		}
	case json.Number:
		if n, err := v.Int64(); err == nil {
			return n
		}
		if n, err := strconv.ParseUint(v.String(), 10, 64); err == nil {
			return n
		}
		if n, err := v.Float64(); err == nil {
			return n
		}
	}
	return value
}

// Words returns the flags as words of a command line that may be shown. Variables are hidden, and so is an option if any
// of secrets says so.
func (f *Flags) Words(secrets ...host.Secrets) (words []string, _ error) {
	if f.File != "" {
		words = append(words, "--config", f.File)
	}
	if f.Given.Lines {
		words = append(words, "--lines")
	}
	if len(f.args) > 0 {
		words = append(words, "--args", configs.QuotedList(f.Given.Args))
	}
	for _, name := range slices.Sorted(maps.Keys(f.Given.Env)) {
		words = append(words, "--env", name+"="+host.Hidden)
	}
	if len(f.Given.Options) > 0 {
		shown := f.Given.Options
		for _, s := range secrets {
			shown = s.Mask(shown)
		}
		options, err := json.Marshal(shown)
		if err != nil {
			return nil, err
		}
		words = append(words, "--options", string(options))
	}
	return words, nil
}
