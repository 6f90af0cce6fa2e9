package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Unique returns the names in their order, each once. Brokers refuse a request that names something twice.
func Unique(names []string) []string {
	seen := make(map[string]bool, len(names))
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		repeated := seen[name]
		seen[name] = true
		return repeated
	})
}

// EachName calls f once for every name, and returns all errors, one per line.
func EachName(names []string, f func(name string) error) error {
	var errs []error
	for _, name := range Unique(names) {
		errs = append(errs, f(name))
	}
	return errors.Join(errs...)
}

// WarnOfName warns if a name that clients choose freely looks like a list or a pattern.
func WarnOfName(cmd *cobra.Command, what, name string) {
	if strings.ContainsAny(name, ",*") || strings.TrimSpace(name) != name {
		Warnf(cmd, "%s %q is taken as one exact name, including its commas, stars and spaces", what, name)
	}
}

// RefuseEmptyFlags keeps an unset shell variable from widening a command to everything.
func RefuseEmptyFlags(cmd *cobra.Command) (err error) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		if f.Changed && (len(values) == 0 || slices.Contains(values, "")) {
			err = Usagef("--%s is empty", f.Name)
		}
	})
	return err
}
