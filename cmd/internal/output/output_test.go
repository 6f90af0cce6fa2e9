package output

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/humanize"
)

func TestPrint(t *testing.T) {
	type row struct {
		Name    string  `json:"name"`
		Members []int32 `json:"members"`
	}
	value := []row{{"orders", []int32{1, 2, 3}}, {"x", nil}}
	rows := [][]any{{"orders", 12, humanize.IDs(value[0].Members)}, {"x", 3, ""}}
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
			o := Flag{Format: tt.format}
			if err := o.Print(&out, value, []string{"name", "count", "members"}, rows); err != nil {
				t.Fatal(err)
			}
			if got := out.String(); got != tt.want {
				t.Errorf("got\n%q\nwant\n%q", got, tt.want)
			}
		})
	}
}

func TestPrintEscapesNames(t *testing.T) {
	const oddName = "a\x1b[2K\n\t\x7f\u009b\u202eb"
	for format, want := range map[string]string{
		"table": "NAME\n" + `a\x1b[2K\n\t\x7f\u009b\u202eb` + "\n",
		"json":  `"a\u001b[2K\n\t\u007f\u009b\u202eb"` + "\n",
		"yaml":  `"a\e[2K\n\t\x7F\x9B\u202eb"` + "\n",
	} {
		var out strings.Builder
		o := Flag{Format: format}
		if err := o.Print(&out, oddName, []string{"name"}, [][]any{{oddName}}); err != nil || out.String() != want {
			t.Errorf("%s: got %q, %v, want %q", format, &out, err, want)
		}
	}
}
