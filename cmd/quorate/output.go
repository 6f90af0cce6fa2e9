package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

// output is the -o flag of the commands that show something.
type output struct{ format string }

func (o *output) register(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&o.format, "output", "o", "table", "`format`: table, json or yaml")
	cmd.PreRunE = func(*cobra.Command, []string) error { return cli.OneOf("output", o.format, "table", "json", "yaml") }
}

// print writes value as JSON or YAML, or rows as a table with a header.
func (o *output) print(w io.Writer, value any, header []string, rows [][]any) error {
	switch o.format {
	case "json":
		return printJSON(w, value)
	case "yaml":
		return printYAML(w, value)
	default:
		return printTable(w, header, rows)
	}
}

// report writes value as JSON or YAML, or a sentence in place of a table.
func (o *output) report(w io.Writer, value any, sentence string) error {
	if o.format == "table" {
		return printLine(w, "%s", sentence)
	}
	return o.print(w, value, nil, nil)
}

// printLine prints one line, whatever the names in it contain.
func printLine(w io.Writer, format string, args ...any) error {
	_, err := fmt.Fprintln(w, cli.Printable(fmt.Sprintf(format, args...)))
	return err
}

func printJSON(w io.Writer, value any) error {
	text, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return writeQuoted(w, string(text)+"\n")
}

// writeQuoted writes JSON or YAML whose control characters are all within double quotes. It escapes those that the
// encoders leave alone, so parsers read the same values.
func writeQuoted(w io.Writer, text string) error {
	var b bytes.Buffer
	for _, r := range text {
		if r != '\n' && cli.IsControl(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	_, err := b.WriteTo(w)
	return err
}

// printYAML converts through JSON, so that both formats have the same keys.
func printYAML(w io.Writer, value any) error {
	var asJSON bytes.Buffer
	if err := printJSON(&asJSON, value); err != nil {
		return err
	}
	var plain any
	if err := yaml.Unmarshal(asJSON.Bytes(), &plain); err != nil {
		return err
	}
	var root yaml.Node
	if err := root.Encode(plain); err != nil {
		return err
	}
	quoteControls(&root)
	text, err := yaml.Marshal(&root)
	if err != nil {
		return err
	}
	return writeQuoted(w, string(text))
}

func quoteControls(n *yaml.Node) {
	if strings.ContainsFunc(n.Value, cli.IsControl) {
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		quoteControls(child)
	}
}

// printTable escapes control characters in the cells. It leaves no trailing whitespace, because tables are piped and
// compared.
func printTable(w io.Writer, header []string, rows [][]any) error {
	t := table.NewWriter()
	style := table.StyleLight
	style.Options = table.OptionsNoBordersAndSeparators
	style.Box.PaddingLeft, style.Box.PaddingRight = "", "  "
	t.SetStyle(style)
	head := make(table.Row, len(header))
	for i, h := range header {
		head[i] = strings.ToUpper(h)
	}
	t.AppendHeader(head)
	for _, r := range rows {
		row := make(table.Row, len(r))
		for i, cell := range r {
			row[i] = printableCell(cell)
		}
		t.AppendRow(row)
	}
	for line := range strings.Lines(t.Render() + "\n") {
		if _, err := fmt.Fprintln(w, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// printableCell keeps a cell's type if it can, because the table aligns numbers to the right.
func printableCell(cell any) any {
	text := fmt.Sprint(cell)
	if escaped := cli.Printable(text); escaped != text {
		return escaped
	}
	return cell
}

// ids formats broker ids for display: 1,2,3.
func ids(list []int32) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(list), " ", ","), "[]")
}
