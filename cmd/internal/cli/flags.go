package cli

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// keywordAnnotation marks a flag whose value is one of a few words.
const keywordAnnotation = "keyword"

// Keywords makes these flags of a command accept their words in any case. The command sees them in lower case.
func Keywords(cmd *cobra.Command, flags ...string) *cobra.Command {
	for _, name := range flags {
		Must(cmd.Flags().SetAnnotation(name, keywordAnnotation, nil))
	}
	return cmd
}

var (
	// keywordFlags take a keyword in every command that has them.
	keywordFlags = []string{"output", "log-level", "log-format"}
	// overridableFlags are those for which an alias or a wrapper script supplies a value that its caller overrides.
	overridableFlags = []string{"output", "timeout", "set"}
)

// readAsTyped applies the rules that hold for every flag to the flags that cmd defines:
//
//   - An integer with leading zeros is decimal.
//   - A keyword may be in any case.
//   - No value is discarded silently. A second value for a flag that takes one, or for the same key of a KEY=VALUE flag,
//     is a usage error. It wins with a warning if the flag only says how to connect, how to print or how to run a node.
func readAsTyped(cmd *cobra.Command) {
	wrap := func(f *pflag.Flag, overridable bool) {
		if _, done := f.Value.(interface{ typed() }); done { // inherited from a parent
			return
		}
		v := &typedValue{Value: f.Value, flag: f, cmd: cmd, overridable: overridable}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			f.Value = typedList{v, list}
		} else {
			f.Value = v
		}
	}
	cmd.PersistentFlags().VisitAll(func(f *pflag.Flag) { wrap(f, true) })
	cmd.Flags().VisitAll(func(f *pflag.Flag) { wrap(f, cmd.Name() == "serve" || slices.Contains(overridableFlags, f.Name)) })
}

// typedValue is a flag's value under the rules of readAsTyped.
type typedValue struct {
	pflag.Value
	flag        *pflag.Flag
	cmd         *cobra.Command
	overridable bool
	settings    map[string]string // of a KEY=VALUE flag
}

// typedList is a typedValue that keeps the methods of a list.
type typedList struct {
	*typedValue
	pflag.SliceValue
}

func (*typedValue) typed() {}

func (v *typedValue) Set(text string) error {
	if v.flag.Name == "help" && strayArguments(v.cmd) != nil {
		return errors.New("unknown command") // cobra would show the parent's help; see flagError
	}
	text = v.normalize(text)
	before := v.String()
	if err := v.Value.Set(text); err != nil {
		return err
	}
	if rate, ok := v.Value.(*Rate); ok && rate.warning != "" {
		Warnf(v.cmd, "--%s %s", v.flag.Name, rate.warning)
	}
	_, isList := v.Value.(pflag.SliceValue)
	switch placeholder, _ := pflag.UnquoteUsage(v.flag); {
	case strings.Contains(placeholder, "=") && (isList || v.Type() == "stringToString"):
		return v.noteSetting(text)
	case !isList && v.flag.Changed && v.String() != before:
		return v.repeated("--" + v.flag.Name)
	}
	return nil
}

func (v *typedValue) normalize(text string) string {
	if kind := strings.TrimPrefix(v.Type(), "u"); strings.HasPrefix(kind, "int") {
		numbers := strings.Split(text, ",")
		for i, n := range numbers {
			numbers[i] = leadingZeros.ReplaceAllString(strings.TrimSpace(n), "$1$2")
		}
		return strings.Join(numbers, ",")
	}
	if _, marked := v.flag.Annotations[keywordAnnotation]; marked || slices.Contains(keywordFlags, v.flag.Name) {
		return Keyword(text)
	}
	return text
}

// leadingZeros matches what makes pflag read an integer as octal. It leaves an explicit base, as in 0x10, alone.
var leadingZeros = regexp.MustCompile(`^([+-]?)0[0_]*([0-9])`)

// Keyword returns a typed word in the form in which commands compare it.
func Keyword(text string) string { return strings.ToLower(strings.TrimSpace(text)) }

func (v *typedValue) noteSetting(text string) error {
	key, value, _ := strings.Cut(text, "=")
	key = strings.TrimSpace(key)
	before, seen := v.settings[key]
	if v.settings == nil {
		v.settings = map[string]string{}
	}
	v.settings[key] = value
	if seen && before != value {
		return v.repeated("--" + v.flag.Name + " " + key)
	}
	return nil
}

var errRepeated = errors.New("is given more than once, but takes one value")

func (v *typedValue) repeated(what string) error {
	if !v.overridable {
		return fmt.Errorf("%s %w", what, errRepeated)
	}
	Warnf(v.cmd, "%s is given more than once; the last value applies", what)
	return nil
}
