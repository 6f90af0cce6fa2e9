package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/internal/adminhttp"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/test/must"
)

var update = flag.Bool("update", false, "write the command reference into the manual; read the diff")

const (
	referenceDir  = "../../docs/reference/commands"
	referenceNote = "<!-- Generated from the commands' help: go test ./cmd/quorate -run TestReference -update -->\n\n"

	connectionPage       = "../../docs/reference/connection.md"
	flagsBegin, flagsEnd = "<!-- begin flags -->\n", "<!-- end flags -->\n"
	connectionLink       = "[connection flags](../connection.md)"
)

// TestReference checks that the manual's command reference matches the help.
func TestReference(t *testing.T) {
	want := referencePages(rootFor(nil))
	if *update {
		must.NoError(t, os.RemoveAll(referenceDir))
		must.NoError(t, os.MkdirAll(referenceDir, 0o755))
		for name, page := range want {
			must.NoError(t, os.WriteFile(filepath.Join(referenceDir, name), []byte(page), 0o644))
		}
	}
	files, err := os.ReadDir(referenceDir)
	must.NoError(t, err)
	got := map[string]string{}
	for _, file := range files {
		page, err := os.ReadFile(filepath.Join(referenceDir, file.Name()))
		must.NoError(t, err)
		got[file.Name()] = string(page)
	}
	if diff := gocmp.Diff(want, got); diff != "" {
		t.Errorf("run go test ./cmd/quorate -run TestReference -update (-want +got):\n%s", diff)
	}
}

// TestReferenceOfConnectionFlags checks the one page that lists the flags which the commands' pages leave out.
func TestReferenceOfConnectionFlags(t *testing.T) {
	page, err := os.ReadFile(connectionPage)
	must.NoError(t, err)
	before, rest, opened := strings.Cut(string(page), flagsBegin)
	_, after, closed := strings.Cut(rest, flagsEnd)
	if !opened || !closed {
		t.Fatalf("%s has no place for the flags", connectionPage)
	}
	want := before + flagsBegin + flagTable(connectionFlags()) + "\n" + flagsEnd + after
	if *update {
		must.NoError(t, os.WriteFile(connectionPage, []byte(want), 0o644))
	} else if diff := gocmp.Diff(want, string(page)); diff != "" {
		t.Errorf("run go test ./cmd/quorate -run TestReference -update (-want +got):\n%s", diff)
	}
}

// connectionFlags returns the flags with which commands reach a Kafka listener or an admin listener.
func connectionFlags() *pflag.FlagSet {
	var toKafka, toAdmin cobra.Command
	new(kafka.Connection).Register(&toKafka)
	new(adminhttp.Nodes).Register(&toAdmin)
	flags := toKafka.PersistentFlags()
	flags.AddFlagSet(toAdmin.PersistentFlags())
	return flags
}

// overrideFlags returns the flags that override keys of the config file. The page of serve describes them.
func overrideFlags() *pflag.FlagSet {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	configs.AddFlags(flags)
	return flags
}

// without returns the flags that are not among the shared ones, and whether it left any out.
// A flag to which a command gives another meaning or default, as some do to --user and --timeout, stays.
func without(flags, shared *pflag.FlagSet) (own *pflag.FlagSet, found bool) {
	own = pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.VisitAll(func(f *pflag.Flag) {
		if s := shared.Lookup(f.Name); s != nil && s.Usage == f.Usage && s.DefValue == f.DefValue {
			found = true
		} else {
			own.AddFlag(f)
		}
	})
	return own, found
}

// referencePages returns an index, and a page for each top-level command, by file name.
func referencePages(root *cobra.Command) map[string]string {
	pages := map[string]string{}
	index := "# Commands\n\n" + referenceNote + "One executable, `quorate`, runs a node and has all the tools. " +
		"These pages have the same text as `quorate COMMAND --help`.\n" +
		"See also the " + connectionLink + ", the forms of [times, sizes and addresses](../../operations/everyday.md#times-sizes-and-addresses), and the [exit codes](../../operations/service.md#exit-codes).\n\n" +
		"| command | purpose |\n|---|---|\n"
	for _, top := range root.Commands() {
		if !top.IsAvailableCommand() {
			continue
		}
		name := top.Name() + ".md"
		index += fmt.Sprintf("| [`%s`](%s) | %s |\n", top.Name(), name, prose(top.Short))
		pages[name] = "# " + top.CommandPath() + "\n\n" + referenceNote + describe(top)
		for _, cmd := range cli.AllBelow(top)[1:] {
			if cmd.IsAvailableCommand() {
				pages[name] += "\n## " + cmd.CommandPath() + "\n\n" + describe(cmd) + sharedFlags(cmd)
			}
		}
		if own, _ := without(top.PersistentFlags(), connectionFlags()); top.HasAvailableSubCommands() && own.HasAvailableFlags() {
			pages[name] += "\n## Flags of every " + top.Name() + " command\n" + flagTable(own)
		}
	}
	pages["README.md"] = index + "\n`quorate completion bash` prints a script that completes commands in that shell; so do `zsh`, `fish` and `powershell`.\n"
	return pages
}

// describe returns a command's purpose, usage, examples, subcommands and own flags.
func describe(cmd *cobra.Command) string {
	text := paragraphs(cmp.Or(cmd.Long, cmd.Short+"."))
	if !cmd.HasAvailableSubCommands() || cmd.Use != cmd.Name() {
		text += "\nUsage: `" + cmd.UseLine() + "`\n"
	}
	if cmd.HasExample() {
		text += "\n```sh\n" + dedent(cmd.Example) + "\n```\n"
	}
	if !cmd.HasAvailableSubCommands() {
		return text + localFlags(cmd)
	}
	text += "\n| command | purpose |\n|---|---|\n"
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			text += fmt.Sprintf("| [`%s`](#%s) | %s |\n", sub.Name(), strings.ReplaceAll(sub.CommandPath(), " ", "-"), prose(sub.Short))
		}
	}
	if cmd.Parent().HasParent() {
		return text + localFlags(cmd)
	}
	if _, connects := without(cmd.PersistentFlags(), connectionFlags()); connects {
		text += "\nAll of them take the " + connectionLink + ".\n"
	}
	own := cmd.LocalNonPersistentFlags() // the others end the page
	if rest, connects := without(own, connectionFlags()); connects {
		return text + flagTable(rest) + "\nIt also takes the " + connectionLink + ".\n"
	}
	return text + flagTable(own)
}

// localFlags describes the flags that a command does not inherit.
func localFlags(cmd *cobra.Command) string {
	var links string
	own, connects := without(cmd.LocalFlags(), connectionFlags())
	if connects {
		links += "\nIt also takes the " + connectionLink + ".\n"
	}
	if rest, overrides := without(own, overrideFlags()); overrides && cmd.Name() != "serve" {
		own = rest
		links += "\nIt also takes `--set` and the other flags with which [`serve`](serve.md) overrides keys of the config file.\n"
	}
	return flagTable(own) + links
}

func sharedFlags(cmd *cobra.Command) string {
	top := cmd
	for top.Parent().HasParent() {
		top = top.Parent()
	}
	if own, _ := without(top.PersistentFlags(), connectionFlags()); cmd.HasAvailableSubCommands() || !own.HasAvailableFlags() {
		return ""
	}
	return fmt.Sprintf("\nIt also takes the [flags of every %[1]s command](#flags-of-every-%[1]s-command).\n", top.Name())
}

// flagRow matches a line of cli.FlagUsages: the flag with its kind of value, and its description.
var flagRow = regexp.MustCompile(`(?m)^ +(-.*?) {3,}(.*)$`)

func flagTable(flags *pflag.FlagSet) (table string) {
	for _, m := range flagRow.FindAllStringSubmatch(cli.FlagUsages(flags), -1) {
		if m[1] != "-h, --help" {
			table += fmt.Sprintf("| `%s` | %s |\n", m[1], strings.ReplaceAll(prose(m[2]), "|", "&#124;"))
		}
	}
	if table == "" {
		return ""
	}
	return "\n| flag | meaning |\n|---|---|\n" + table
}

// indentedLines matches what a help text lays out by hand, such as a table.
var indentedLines = regexp.MustCompile(`(?m)(^  .*\n)+`)

// paragraphs converts a help text to Markdown.
func paragraphs(help string) string {
	help += "\n"
	var blocks []string
	end := 0
	for _, at := range append(indentedLines.FindAllStringIndex(help, -1), []int{len(help), len(help)}) {
		if text := strings.TrimSpace(help[end:at[0]]); text != "" {
			blocks = append(blocks, prose(text)+"\n")
		}
		if at[0] < at[1] {
			blocks = append(blocks, "```text\n"+dedent(help[at[0]:at[1]])+"```\n")
		}
		end = at[1]
	}
	return strings.Join(blocks, "\n")
}

func dedent(text string) string { return strings.ReplaceAll("\n"+text, "\n  ", "\n")[1:] }

// literal matches text in backticks, a flag, or a word with characters that Markdown would interpret.
var literal = regexp.MustCompile("`[^`]*`" + `|\B--?[a-zA-Z][a-z0-9-]*|[^\s,;()]*(?:[*<\\]|__)(?:[^\s,;()]*[^\s,;().:])?`)

// prose sets those as code.
func prose(text string) string {
	return literal.ReplaceAllStringFunc(text, func(word string) string { return "`" + strings.Trim(word, "`") + "`" })
}
