package main

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

func TestPrint(t *testing.T) {
	type row struct {
		Name    string  `json:"name"`
		Members []int32 `json:"members"`
	}
	value := []row{{"orders", []int32{1, 2, 3}}, {"x", nil}}
	rows := [][]any{{"orders", 12, ids(value[0].Members)}, {"x", 3, ""}}
	tests := []struct {
		format, want string
	}{
		{"table", "NAME    COUNT  MEMBERS\norders     12  1,2,3\nx           3\n"},
		{"json", "[\n  {\n    \"name\": \"orders\",\n    \"members\": [\n      1,\n      2,\n      3\n    ]\n  },\n  {\n    \"name\": \"x\",\n    \"members\": null\n  }\n]\n"},
		{"yaml", "- members:\n    - 1\n    - 2\n    - 3\n  name: orders\n- members: null\n  name: x\n"},
	}
	for _, tt := range tests {
		t.Run(tt.format, func(t *testing.T) {
			var out strings.Builder
			o := output{format: tt.format}
			if err := o.print(&out, value, []string{"name", "count", "members"}, rows); err != nil {
				t.Fatal(err)
			}
			if got := out.String(); got != tt.want {
				t.Errorf("got\n%q\nwant\n%q", got, tt.want)
			}
		})
	}
}

// Every command documents its purpose, its arguments and all its flags.
func TestHelp(t *testing.T) {
	for _, cmd := range cli.AllBelow(rootFor(nil)) {
		if cmd.Short == "" && cmd.Name() != "help" {
			t.Errorf("%s does not say what it does", cmd.CommandPath())
		}
		usage := cmd.UsageString()
		for _, untidy := range []string{"[=true|false]", "[flags] [flags]", "\n\n\n", " \n", "(default [])"} {
			if strings.Contains(usage, untidy) {
				t.Errorf("%s: usage contains %q:\n%s", cmd.CommandPath(), untidy, usage)
			}
		}
	}
}

// oddName has one of each kind of character that must not reach a terminal.
const oddName = "a\x1b[2K\n\t\x7f\u009b\u202eb"

func TestPrintEscapesNames(t *testing.T) {
	for format, want := range map[string]string{
		"table": "NAME\n" + `a\x1b[2K\n\t\x7f\u009b\u202eb` + "\n",
		"json":  `"a\u001b[2K\n\t\u007f\u009b\u202eb"` + "\n",
		"yaml":  `"a\e[2K\n\t\x7F\x9B\u202eb"` + "\n",
	} {
		var out strings.Builder
		o := output{format: format}
		if err := o.print(&out, oddName, []string{"name"}, [][]any{{oddName}}); err != nil || out.String() != want {
			t.Errorf("%s: got %q, %v, want %q", format, &out, err, want)
		}
	}
}
