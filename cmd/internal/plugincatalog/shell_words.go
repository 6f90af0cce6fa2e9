package plugincatalog

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus/host"
)

// ShellWords quotes a command line that has the result of Words for a shell. A variable stands for each secret: if it is
// not set, the shell prints the hint and runs nothing.
func ShellWords(arguments []string) (words []string) {
	secrets := 0
	for i, rest := range arguments {
		if i > 0 && arguments[i-1] == "--options" && strings.Contains(rest, host.Hidden) {
			words = append(words, `"${OPTIONS:?set it to the --options of the earlier run}"`)
			continue
		}
		var word strings.Builder
		for strings.Contains(rest, "="+host.Hidden) {
			var before string
			before, rest, _ = strings.Cut(rest, "="+host.Hidden)
			name := before[strings.LastIndexAny(before, "?&")+1:]
			if cli.ShellWord(name) != name { // the shell would interpret it in the hint
				name = "the option"
			}
			secrets++
			fmt.Fprintf(&word, `%s"${SECRET_%d:?set it to the value of %s}"`, cli.ShellWord(before+"="), secrets, name)
		}
		if rest != "" || word.Len() == 0 {
			word.WriteString(cli.ShellWord(rest))
		}
		words = append(words, word.String())
	}
	return words
}
