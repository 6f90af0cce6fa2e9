package plugin

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/consensus/consensustest/kit"
)

// repeat returns the shell command that runs only c, with the same settings. args are the command's own arguments.
func (v *verification) repeat(args []string, c kit.Case) string {
	words := []string{"quorate", "plugin", "verify", args[0], "--level", fmt.Sprint(v.options.Level)}
	if v.options.Quick {
		words = append(words, "--quick")
	}
	words = append(words, "--seed", fmt.Sprint(v.options.Seed), "--only", c.String())
	if v.options.Level == 4 {
		words = append(words, "--soak", v.options.Soak.String())
	}
	if v.settings != "" {
		words = append(words, "--options", v.settings)
	}
	if v.previous != "" {
		words = append(words, "--previous", v.previous)
	}
	if len(args) > 1 {
		words = append(append(words, "--"), args[1:]...)
	}
	for i, word := range words {
		words[i] = shellWord(word)
	}
	return strings.Join(words, " ")
}
