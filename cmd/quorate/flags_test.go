package main

import (
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/internal/cli"
)

// eachFlag calls f for every flag of every command, with what the commands write to standard error meanwhile.
func eachFlag(f func(name string, flags *pflag.FlagSet, flag *pflag.Flag, stderr *strings.Builder)) {
	root, stderr := rootFor(nil), &strings.Builder{}
	root.SetErr(stderr)
	for _, cmd := range cli.AllBelow(root) {
		flags := cmd.LocalFlags()
		flags.VisitAll(func(flag *pflag.Flag) {
			stderr.Reset()
			f(cmd.CommandPath()+" --"+flag.Name, flags, flag, stderr)
		})
	}
}

func TestIntegerFlagsAreDecimal(t *testing.T) {
	for typed, want := range map[string]string{"010": "10", "09": "9", "\t7": "7", "00": "0", "0x10": "16", "1_000": "1000"} {
		found := 0
		eachFlag(func(name string, flags *pflag.FlagSet, flag *pflag.Flag, _ *strings.Builder) {
			if kind := flag.Value.Type(); !strings.Contains(kind, "int") || kind == "intSlice" && strings.ContainsAny(typed, "x_") {
				return // pflag never took Go's syntax in an intSlice
			}
			found++
			err := flags.Set(flag.Name, typed)
			if got := strings.Trim(flag.Value.String(), "[]"); err != nil || got != want {
				t.Errorf("%s %q: got %s, %v, want %s", name, typed, got, err, want)
			}
		})
		if found < 20 {
			t.Errorf("found only %d integer flags", found)
		}
	}
}

func TestNoFlagDiscardsAValueSilently(t *testing.T) {
	eachFlag(func(name string, flags *pflag.FlagSet, flag *pflag.Flag, stderr *strings.Builder) {
		first, second := "1", "0"
		switch placeholder, _ := pflag.UnquoteUsage(flag); {
		case strings.Contains(placeholder, "="):
			first, second = "key=1", "key=2"
		case flag.Value.Type() == "duration":
			first = "1s"
		case flag.Value.Type() == "bytes":
			second = "2"
		}
		for range 2 {
			if err := flags.Set(flag.Name, first); err != nil || stderr.Len() > 0 {
				t.Errorf("%s %s, twice: %v%s", name, first, err, stderr)
			}
		}
		if err := flags.Set(flag.Name, second); err != nil {
			stderr.WriteString(err.Error())
		}
		list, isList := flag.Value.(pflag.SliceValue)
		keptAll := isList && len(list.GetSlice()) == 3 && first != "key=1"
		if !keptAll && !strings.Contains(stderr.String(), "is given more than once") {
			t.Errorf("%s %s, then %s: got %q, want an error or a warning", name, first, second, stderr)
		}
	})
}

func TestFlagsAsTyped(t *testing.T) {
	tests := []struct{ line, flag, want string }{
		{"produce --acks ALL", "acks", "all"},
		{"produce -z Zstd", "compression", "zstd"},
		{"produce -k KEY", "key", "KEY"},
		{"consume -o START", "offset", "start"},
		{"consume -p 010,09", "partitions", "[10,9]"},
		{"topic create -p -010", "partitions", "-10"},
		{"topic list -o JSON", "output", "json"},
		{"topic trim --before-offset END", "before-offset", "end"},
		{"acl remove --permission Deny", "permission", "deny"},
		{"bench produce --key-distribution ZIPF", "key-distribution", "zipf"},
		{"bench produce --batch-size 16kib", "batch-size", "16KiB"},
		{"bench consume --from End", "from", "end"},
		{"log dump -o Json", "output", "json"},
		{"plugin run --log-level DEBUG", "log-level", "debug"},
		{"init --backend ETCD-RAFT", "backend", "etcd-raft"},
		{"demo --backend ./My-Raft", "backend", "./My-Raft"},
		{"serve --backend My-Raft", "backend", "My-Raft"},
		// Wrappers and service files override these.
		{"topic list -o json -o yaml", "output", "yaml"},
		{"topic list --timeout 1s --timeout 2s", "timeout", "2s"},
		{"produce --profile a --profile b", "profile", "b"},
		{"serve --data-dir a --data-dir b", "data-dir", "b"},
	}
	for _, tt := range tests {
		root := rootFor(nil)
		root.SetErr(io.Discard)
		cmd, args, err := root.Find(strings.Fields(tt.line))
		if err == nil {
			err = cmd.ParseFlags(args)
		}
		if err != nil {
			t.Errorf("%s: %v", tt.line, err)
		} else if got := cmd.Flag(tt.flag).Value.String(); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.line, got, tt.want)
		}
	}
}

func TestUnknownSubcommandBeforeAFlag(t *testing.T) {
	for _, parent := range cli.AllBelow(rootFor(nil)) {
		if !onlyHasSubcommands(parent) {
			continue
		}
		path := strings.Fields(parent.CommandPath())[1:]
		for _, flag := range []string{"--partitions=6", "-x", "--help"} {
			root := rootFor(nil)
			root.SetOut(io.Discard)
			root.SetArgs(append(path, "nonsense", "orders", flag))
			var stderr strings.Builder
			code := cli.ExitCode(root.Execute(), &stderr)
			if want := `there is no command "` + strings.Join(append(path, "nonsense"), " "); code != cli.ExitUsage || !strings.Contains(stderr.String(), want) {
				t.Errorf("%s nonsense %s: exit code %d, %q", parent.CommandPath(), flag, code, &stderr)
			}
		}
	}
}

func onlyHasSubcommands(cmd *cobra.Command) bool {
	return cmd.HasSubCommands() && cmd.Use == cmd.Name()
}
